// Writes a record through generated stubs, and reads the reason of an error. docs/develop/grpc.md generates the stubs.
//
//	go run client.go COORDINATOR
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	storev1 "example.com/app/synod/store/v1"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// Newer releases of grpc-go prefer NewClient, which that of Debian 12 lacks.
	connection := must(grpc.Dial(os.Args[1], grpc.WithInsecure()))
	defer connection.Close()
	store := storev1.NewStoreClient(connection)
	must(store.DeclareCollection(ctx, &storev1.DeclareCollectionRequest{Collection: "visits", Key: []string{"id"}}))

	now := time.Now().Truncate(time.Millisecond)
	record := must(json.Marshal(map[string]any{"id": "go", "at": map[string]any{"$date": now}}))
	insert := &storev1.RecordWrite{Collection: "visits", Kind: &storev1.RecordWrite_Insert{Insert: string(record)}}

	// Inserts the record unless it exists.
	answer := must(store.Execute(ctx, &storev1.ExecuteRequest{
		Conditions: []*storev1.Condition{{
			Subject: &storev1.Condition_Record{Record: &storev1.RecordKey{Collection: "visits", Key: `{"id":"go"}`}},
			Test:    &storev1.Condition_Exists{Exists: true},
		}},
		Else: []*storev1.Operation{{Kind: &storev1.Operation_WriteRecord{WriteRecord: insert}}},
	}))
	for _, result := range answer.Results {
		fmt.Println(result.GetWritten().Json)
	}

	_, err := store.WriteRecord(ctx, &storev1.WriteRecordRequest{Write: insert})
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			fmt.Println(info.Reason, info.Metadata["collection"])
			return
		}
	}
	log.Fatal(err)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
