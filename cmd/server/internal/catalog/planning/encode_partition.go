package planning

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/isotime"
)

// encodePartition returns a file's partition values. If one can't be encoded as JSON, it returns
// the values before it and a description of the problem.
func encodePartition(fields []*partitionField, of *entry) (_ []generated.PrimitiveTypeValue, problem string) {
	values := make([]generated.PrimitiveTypeValue, len(fields))
	for i, field := range fields {
		text, err := encodePartitionValue(of.partition, field)
		if err == nil {
			err = values[i].UnmarshalJSON(text)
		}
		if err != nil {
			return values[:i], fmt.Sprintf("Partition field %s of %s: %v", field.Name, of.file.FilePath(), err)
		}
	}
	return values, ""
}

// encodePartitionValue returns a partition field's value in the spec's JSON format.
func encodePartitionValue(partition map[int]any, field *partitionField) ([]byte, error) {
	stored, exists := partition[field.FieldID]
	if field.clientType == nil || exists && stored == nil {
		return []byte("null"), nil
	}
	value, ok := canonicalValue(stored, field.clientType)
	if !ok || !exists {
		return nil, fmt.Errorf("the manifest has no value of type %s", field.clientType)
	}
	switch typed := value.(type) {
	case float64:
		return encodeFloat(typed)
	case []byte:
		value = encodeHex(typed)
	case iceberg.Decimal:
		value = new(big.Rat).SetFrac(typed.Val.BigInt(), powerOfTen(typed.Scale)).FloatString(typed.Scale)
	case int64:
		switch t := field.clientType; t.(type) {
		case iceberg.DateType:
			value = isotime.FormatDate(typed)
		case iceberg.TimeType:
			value = time.UnixMicro(typed).UTC().Format("15:04:05.999999")
		case iceberg.TimestampType, iceberg.TimestampTzType:
			value = isotime.FormatTimestamp(time.UnixMicro(typed), isZoned(t))
		case iceberg.TimestampNsType, iceberg.TimestampTzNsType:
			value = isotime.FormatTimestamp(time.Unix(0, typed), isZoned(t))
		}
	}
	return json.Marshal(value)
}

// encodeFloat always emits a decimal point or an exponent, because Java won't read an integer as a
// float.
func encodeFloat(f float64) ([]byte, error) {
	if math.IsInf(f, 0) { // JSON has no infinity, but clients round this number to it
		return fmt.Appendf(nil, "%.0fe999", math.Copysign(1, f)), nil
	}
	text, err := json.Marshal(f) // fails for NaN
	if !bytes.ContainsAny(text, ".e") {
		text = append(text, ".0"...)
	}
	return text, err
}
