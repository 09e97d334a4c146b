// An Express server with sessions and rate limits. It is CommonJS, as the examples of the manual are ES modules.
const express = require('express');
const { rateLimit } = require('express-rate-limit');
const session = require('express-session');
const { connect } = require('synod');
const { SynodRateLimitStore } = require('synod/express-rate-limit');
const { SynodSessionStore } = require('synod/express-session');

connect().then((synod) => {
  const app = express();
  for (const [name, options] of Object.entries(JSON.parse(process.argv[2]))) {
    const answer = (isAdmitted) => (request, response) => response.json({ isAdmitted, ...request.rateLimit });
    const store = new SynodRateLimitStore(synod, { prefix: `limits/${name}/` });
    app.get(`/limited/${name}`, rateLimit({ ...options, store, handler: answer(false) }), answer(true));
  }

  const store = new SynodSessionStore(synod);
  app.use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: 3_600_000 } }));
  app.get('/count', (request, response) => response.json((request.session.count = (request.session.count ?? 0) + 1)));
  app.get('/read', (request, response) => response.json(request.session.count ?? 0));
  app.get('/sign-out', (request, response) => request.session.destroy((error) => response.json(error ?? 'gone')));
  app.get('/regenerate', (request, response) =>
    request.session.regenerate(() => response.json((request.session.count = 100))),
  );

  // A request to /slow changes its session, and ends when the test asks for /go.
  let go;
  app.get('/slow', (request, response) => {
    go = () => response.json(++request.session.count);
    console.log('slow request waits');
  });
  app.get('/go', (_request, response) => response.json(Boolean(go())));
  app.get('/sessions', (_request, response) => store.length((error, count) => response.json(error ?? count)));

  const server = app.listen(0, '127.0.0.1', () => console.log(`listening on ${server.address().port}`));
});
