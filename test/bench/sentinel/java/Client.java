import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;

/** Lettuce. See ../../sentinel.ts. */
public class Client {
  public static void main(String[] ports) throws InterruptedException {
    var uri = "redis-sentinel://127.0.0.1:" + String.join(",127.0.0.1:", ports) + "#mymaster";
    var redis = RedisClient.create(uri).connect().sync();
    for (int number = 1; ; number++) {
      try {
        redis.sadd("lettuce", String.valueOf(number));
        var port = redis.info("server").split("tcp_port:")[1].split("\r")[0];
        System.out.println("sent " + number + " " + port + "\ndone " + number);
      } catch (RedisException error) {
        System.out.println("failed " + error);
      }
      Thread.sleep(50);
    }
  }
}
