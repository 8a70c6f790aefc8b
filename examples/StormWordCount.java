// A topology of Storm that counts the words of sentences, and keeps both in ZooKeeper.
//
// A sentence is a node below /sentences, which is deleted when its words are counted. The count of
// a word is the number of nodes below /words/WORD, one for each place where it stands. So a
// sentence that Storm repeats after a failure counts once.
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.shade.org.apache.curator.framework.CuratorFramework;
import org.apache.storm.shade.org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.storm.shade.org.apache.curator.retry.RetryForever;
import org.apache.storm.spout.SpoutOutputCollector;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.BasicOutputCollector;
import org.apache.storm.topology.FailedException;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseBasicBolt;
import org.apache.storm.topology.base.BaseRichSpout;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.tuple.Values;

public class StormWordCount {
  static CuratorFramework connect() {
    CuratorFramework store = CuratorFrameworkFactory.builder().connectString("zookeeper:2181")
        .ensembleTracker(false).retryPolicy(new RetryForever(500)).build();
    store.start();
    return store;
  }

  static class Sentences extends BaseRichSpout {
    private final Set<Object> underWay = new HashSet<>();
    private transient CuratorFramework store;
    private transient SpoutOutputCollector output;

    @Override
    public void open(Map<String, Object> settings, TopologyContext context, SpoutOutputCollector output) {
      this.store = connect();
      this.output = output;
    }

    @Override
    public void nextTuple() {
      try {
        for (String name : store.getChildren().forPath("/sentences")) {
          if (!underWay.add(name)) continue;
          byte[] text = store.getData().forPath("/sentences/" + name);
          output.emit(new Values(name, new String(text, StandardCharsets.UTF_8)), name);
        }
      } catch (Exception error) {
        output.reportError(error);
      }
    }

    @Override
    public void ack(Object name) {
      try {
        store.delete().quietly().forPath("/sentences/" + name);
      } catch (Exception error) {
        output.reportError(error);
      }
      underWay.remove(name);
    }

    @Override
    public void fail(Object name) {
      underWay.remove(name);
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {
      declarer.declare(new Fields("name", "text"));
    }
  }

  static class Split extends BaseBasicBolt {
    @Override
    public void execute(Tuple sentence, BasicOutputCollector output) {
      String[] words = sentence.getStringByField("text").split(" ");
      for (int index = 0; index < words.length; ++index) {
        output.emit(new Values(words[index], sentence.getStringByField("name") + "." + index));
      }
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {
      declarer.declare(new Fields("word", "place"));
    }
  }

  static class Count extends BaseBasicBolt {
    private transient CuratorFramework store;

    @Override
    public void prepare(Map<String, Object> settings, TopologyContext context) {
      store = connect();
    }

    @Override
    public void execute(Tuple word, BasicOutputCollector output) {
      String path = "/words/" + word.getStringByField("word") + "/" + word.getStringByField("place");
      try {
        store.create().orSetData().creatingParentsIfNeeded().forPath(path, new byte[0]);
      } catch (Exception error) {
        throw new FailedException(error);
      }
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {}
  }

  public static void main(String[] arguments) throws Exception {
    try (CuratorFramework store = connect()) {
      store.create().orSetData().forPath("/sentences");
    }
    TopologyBuilder topology = new TopologyBuilder();
    topology.setSpout("sentences", new Sentences());
    topology.setBolt("split", new Split(), 3).shuffleGrouping("sentences");
    topology.setBolt("count", new Count(), 3).fieldsGrouping("split", new Fields("word"));
    Config settings = new Config();
    settings.setNumWorkers(3);
    // Threads that have nothing to do look for work less often than each millisecond.
    settings.put(Config.TOPOLOGY_SPOUT_WAIT_PROGRESSIVE_LEVEL3_SLEEP_MILLIS, 200);
    settings.put(Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL2_COUNT, 0);
    settings.put(Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL3_SLEEP_MILLIS, 20);
    StormSubmitter.submitTopology("word-count", settings, topology.createTopology());
  }
}
