package planning

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"
)

// partitionKeys returns the keys that match equality or position deletes with data files: a delete
// applies to a data file's partition if the two share a key. They never share more than one.
func (e *entry) partitionKeys(isEquality bool) ([]string, error) {
	exact, err := e.partitionKey(e.spec.fields)
	if isEquality || !slices.ContainsFunc(e.spec.fields, isDropped) {
		return []string{exact}, err
	}

	// Writers may replace a value with null once its source column is dropped. Such a lost value
	// matches any other, which is safe because position deletes name their data files.
	rest, err := e.partitionKey(slices.DeleteFunc(slices.Clone(e.spec.fields), isDropped))
	lostDeletes, intactDeletes := "lost "+rest, "intact "+rest
	isLost := slices.ContainsFunc(e.spec.fields, func(f *partitionField) bool {
		return isDropped(f) && e.partition[f.FieldID] == nil
	})
	switch isData := e.file.ContentType() == iceberg.EntryContentData; {
	case isData && isLost:
		return []string{lostDeletes, intactDeletes}, err
	case isData:
		return []string{lostDeletes, exact}, err
	case isLost:
		return []string{lostDeletes}, err
	}
	return []string{intactDeletes, exact}, err
}

// isDropped reports whether a field has values of an unknown type, usually because its source column
// was dropped.
func isDropped(f *partitionField) bool {
	return f.valueType == nil && f.Transform != iceberg.VoidTransform{}
}

// partitionKey returns a string that identifies e's values for the given fields. It fails if one is
// missing or invalid, because a missed match would bring back deleted rows.
func (e *entry) partitionKey(fields []*partitionField) (string, error) {
	text := strconv.AppendInt(nil, int64(e.spec.id), 10)
	for _, field := range fields {
		if field.Transform == (iceberg.VoidTransform{}) {
			continue
		}
		value, isValid := e.partition[field.FieldID]
		if value != nil && field.valueType != nil {
			value, isValid = canonicalValue(value, field.valueType)
		}
		if !isValid {
			return "", unsupportedError("file %s has no valid value for partition field %q, which is needed to apply deletes",
				e.file.FilePath(), field.Name)
		}
		if k, ok := keyOf(value); ok {
			text = fmt.Appendf(text, " %q", k)
		} else {
			text = fmt.Append(text, " ", value)
		}
	}
	return string(text), nil
}
