package onceberg.differential;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.UUID;
import org.apache.iceberg.transforms.Transform;
import org.apache.iceberg.transforms.Transforms;
import org.apache.iceberg.types.Type;
import org.apache.iceberg.types.Types;

/** Generates random types and values. It uses few values, so that filters and deletes match. */
final class Values {
  private static final List<String> TYPES =
      List.of(
          "boolean", "int", "int", "long", "float", "double", "decimal(9,2)", "decimal(30,8)", "date",
          "time", "timestamp", "timestamptz", "string", "string", "uuid", "fixed[3]", "binary");

  private final Random random;

  Values(long seed) {
    random = new Random(new SplittableRandom(seed).nextLong());
  }

  int below(int limit) {
    return random.nextInt(limit);
  }

  boolean oneIn(int n) {
    return below(n) == 0;
  }

  <T> T from(List<T> choices) {
    return choices.get(below(choices.size()));
  }

  @SafeVarargs
  final <T> T pick(T... choices) {
    return choices[below(choices.length)];
  }

  Type type(int formatVersion) {
    boolean isNew = formatVersion > 2 && oneIn(6);
    return Types.fromTypeName(isNew ? pick("timestamp_ns", "timestamptz_ns") : from(TYPES));
  }

  /** Returns a value for a generic record, never null or NaN. */
  Object of(Type type) {
    return switch (type.typeId()) {
      case BOOLEAN -> oneIn(2);
      case INTEGER -> pick(0, 1, -1, 9, 10, -10, -11, 22, 256, Integer.MAX_VALUE, Integer.MIN_VALUE);
      case LONG -> pick(0L, 1L, -1L, 10L, -11L, 22L, 1L << 32, (1L << 53) + 1, Long.MAX_VALUE, Long.MIN_VALUE);
      case FLOAT -> pick(0f, -0f, 1f, 1.5f, -2.5f, 0.1f, 1e30f, Float.POSITIVE_INFINITY);
      case DOUBLE -> pick(0d, -0d, 1d, 1.5, -2.5, 0.1, (double) 0.1f, 1e300, Double.NEGATIVE_INFINITY);
      case DECIMAL -> decimal((Types.DecimalType) type);
      case DATE -> timestamp().toLocalDate();
      case TIME -> timestamp().toLocalTime();
      case TIMESTAMP -> inZone(timestamp(), ((Types.TimestampType) type).shouldAdjustToUTC());
      case TIMESTAMP_NANO ->
          inZone(timestamp().plusNanos(pick(0, 1, 999)), ((Types.TimestampNanoType) type).shouldAdjustToUTC());
      case STRING -> pick("", "a", "ab", "abc", "b", "ß", "a\uff5e", "a\ud83d\ude00", "<\"\\", "a".repeat(20) + below(2));
      case UUID -> new UUID(pick(1L << 60, 2L << 60, 7L << 60, 9L << 60, -1L << 60), pick(1L, -2L));
      case FIXED -> bytes(3);
      case BINARY -> ByteBuffer.wrap(bytes(pick(0, 1, 2, 20)));
      default -> throw new IllegalArgumentException("no values of " + type);
    };
  }

  private BigDecimal decimal(Types.DecimalType type) {
    BigInteger largest = BigInteger.TEN.pow(type.precision() - 1).subtract(BigInteger.ONE);
    BigInteger units = oneIn(6) ? largest : BigInteger.valueOf(pick(0, 5, 10, 128, 150, 256));
    return new BigDecimal(oneIn(3) ? units.negate() : units, type.scale());
  }

  private LocalDateTime timestamp() {
    String day = pick("1900-03-01", "1969-12-01", "1970-01-01", "2024-01-01", "2024-03-01");
    return LocalDate.parse(day).atStartOfDay().plusNanos(pick(0L, 1000L, -1000L, 3_600_000_000_000L));
  }

  private static Object inZone(LocalDateTime time, boolean zoned) {
    return zoned ? time.atOffset(ZoneOffset.UTC) : time;
  }

  private byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, pick(0, 0x7f, 0x80, 0xff).byteValue());
    return bytes;
  }

  /** Returns a transform that applies to a type. */
  Transform<?, ?> transform(Type type) {
    while (true) {
      Transform<?, ?> transform =
          Transforms.fromString(
              pick(
                  "identity", "identity", "bucket[3]", "truncate[2]", "truncate[10]", "year", "month",
                  "day", "hour", oneIn(4) ? "void" : "bucket[16]"));
      if (transform.canTransform(type)) {
        return transform;
      }
    }
  }
}
