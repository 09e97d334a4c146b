// Writes a record through generated stubs, and reads the reason of an error. docs/develop/grpc.md generates the stubs.
//
//   javac Client.java && java Client COORDINATOR
import com.google.rpc.ErrorInfo;
import io.grpc.ManagedChannelBuilder;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.TimeUnit;
import synod.store.v1.*;

public class Client {
  public static void main(String[] args) throws Exception {
    var channel = ManagedChannelBuilder.forTarget(args[0]).usePlaintext().build();
    var store = StoreGrpc.newBlockingStub(channel).withDeadlineAfter(1, TimeUnit.MINUTES);
    store.declareCollection(DeclareCollectionRequest.newBuilder().setCollection("visits").addKey("id").build());

    var now = ZonedDateTime.now().truncatedTo(ChronoUnit.MILLIS);
    var insert = RecordWrite.newBuilder().setCollection("visits").setInsert("{\"id\":\"java\",\"at\":{\"$date\":\"" + now + "\"}}");

    // Inserts the record unless it exists.
    var key = RecordKey.newBuilder().setCollection("visits").setKey("{\"id\":\"java\"}");
    var request = ExecuteRequest.newBuilder()
        .addConditions(Condition.newBuilder().setRecord(key).setExists(true))
        .addElse(Operation.newBuilder().setWriteRecord(insert));
    for (var result : store.execute(request.build()).getResultsList()) System.out.println(result.getWritten().getJson());

    try {
      store.writeRecord(WriteRecordRequest.newBuilder().setWrite(insert).build());
    } catch (StatusRuntimeException error) {
      var status = StatusProto.fromThrowable(error);
      if (status == null || status.getDetailsCount() == 0) throw error;
      var info = status.getDetails(0).unpack(ErrorInfo.class);
      System.out.println(info.getReason() + " " + info.getMetadataMap().get("collection"));
    } finally {
      channel.shutdownNow();
    }
  }
}
