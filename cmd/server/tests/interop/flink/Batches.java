import java.util.List;
import java.util.concurrent.Semaphore;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.functions.source.legacy.SourceFunction;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;

/**
 * A source that emits the IDs 0 to 29 in three batches. Each batch waits for the previous one to be
 * checkpointed, so a sink makes three commits regardless of machine speed.
 */
final class Batches implements SourceFunction<RowData>, CheckpointedFunction, CheckpointListener {
  private static final int ROWS = 30;
  private static final int BATCH_SIZE = 10;
  private static final long NONE = Long.MAX_VALUE;

  private final Semaphore mayContinue = new Semaphore(0);
  private volatile boolean isCancelled;
  private transient ListState<Integer> state;
  private int nextId;
  private boolean hasNewBatch;
  private long checkpointOfBatch = NONE;

  @Override
  public void run(SourceContext<RowData> context) throws InterruptedException {
    while (nextId < ROWS && !isCancelled) {
      synchronized (context.getCheckpointLock()) {
        for (int i = 0; i < BATCH_SIZE; i++) {
          context.collect(GenericRowData.of(nextId));
          nextId++;
        }
        hasNewBatch = true;
      }
      mayContinue.acquire();
    }
  }

  @Override
  public void cancel() {
    isCancelled = true;
    mayContinue.release();
  }

  @Override
  public void initializeState(FunctionInitializationContext context) throws Exception {
    var descriptor = new ListStateDescriptor<>("next-id", Integer.class);
    state = context.getOperatorStateStore().getListState(descriptor);
    for (int restored : state.get()) {
      nextId = restored;
    }
  }

  @Override
  public void snapshotState(FunctionSnapshotContext context) throws Exception {
    state.update(List.of(nextId));
    if (hasNewBatch) {
      hasNewBatch = false;
      checkpointOfBatch = context.getCheckpointId();
    }
  }

  @Override
  public void notifyCheckpointComplete(long checkpoint) {
    if (checkpoint >= checkpointOfBatch) {
      checkpointOfBatch = NONE;
      mayContinue.release();
    }
  }
}
