package onceberg.differential;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.expressions.Expression;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.expressions.Literal;
import org.apache.iceberg.types.Type;
import org.apache.iceberg.types.Types;

/** Generates filters for a table, with literals in the forms that engines use. */
record RandomFilters(Values values, Table table, Schema schema) {
  Expression filter(int depth) {
    return switch (depth == 0 ? -1 : values.below(7)) {
      case 0 -> Expressions.and(filter(depth - 1), filter(depth - 1));
      case 1 -> Expressions.or(filter(depth - 1), filter(depth - 1));
      case 2 -> Expressions.not(filter(depth - 1));
      default -> predicate();
    };
  }

  private Expression predicate() {
    if (values.oneIn(25)) {
      String other = schema.findField("other") == null ? values.pick("list", "s") : "other";
      return values.pick(Expressions.isNull(other), Expressions.notNull(other));
    }
    List<String> columns = new ArrayList<>(RandomTable.columns(schema));
    table.specs().values().stream()
        .flatMap(spec -> spec.fields().stream())
        .map(field -> schema.findColumnName(field.sourceId()))
        .filter(Objects::nonNull)
        .forEach(columns::add);
    String column = values.from(columns);
    Type type = schema.findType(column);
    Type.TypeID kind = type.typeId();
    if (kind == Type.TypeID.STRING && values.oneIn(3)) {
      String prefix = (String) values.of(type);
      return values.pick(Expressions.startsWith(column, prefix), Expressions.notStartsWith(column, prefix));
    }
    if ((kind == Type.TypeID.FLOAT || kind == Type.TypeID.DOUBLE) && values.oneIn(5)) {
      return values.pick(Expressions.isNaN(column), Expressions.notNaN(column));
    }
    Object value = literal(type);
    List<Object> several = List.of(value, literal(type), literal(type));
    return values.pick(
        values.pick(Expressions.isNull(column), Expressions.notNull(column)),
        values.pick(Expressions.notEqual(column, value), Expressions.notIn(column, several)),
        Expressions.equal(column, value),
        Expressions.in(column, several),
        Expressions.lessThan(column, value),
        Expressions.lessThanOrEqual(column, value),
        Expressions.greaterThan(column, value),
        Expressions.greaterThanOrEqual(column, value));
  }

  private Object literal(Type type) {
    Object value = values.of(type);
    return switch (type.typeId()) {
      case INTEGER -> values.oneIn(4) ? values.of(Types.LongType.get()) : value;
      case FLOAT, DECIMAL -> values.oneIn(4) ? values.<Object>pick(1, 0.1, 1.495, -0.055) : value;
      case DATE, TIME, TIMESTAMP -> values.pick(value.toString(), Literal.of(value.toString()).to(type).value());
      case TIMESTAMP_NANO -> value.toString();
      default -> value;
    };
  }
}
