package pgconnect

import (
	"database/sql/driver"
	"reflect"
)

// columnType is everything that a driver can report about the type of a column.
type columnType struct {
	name     string
	scanType reflect.Type

	length, precision, scale             int64
	nullable                             bool
	hasLength, hasPrecision, hasNullable bool
}

// readColumnType asks the driver about a column. What the driver doesn't report gets the default
// of database/sql.
func readColumnType(rows driver.Rows, index int) columnType {
	t := columnType{scanType: reflect.TypeFor[any]()}
	if r, ok := rows.(driver.RowsColumnTypeDatabaseTypeName); ok {
		t.name = r.ColumnTypeDatabaseTypeName(index)
	}
	if r, ok := rows.(driver.RowsColumnTypeScanType); ok {
		t.scanType = r.ColumnTypeScanType(index)
	}
	if r, ok := rows.(driver.RowsColumnTypeLength); ok {
		t.length, t.hasLength = r.ColumnTypeLength(index)
	}
	if r, ok := rows.(driver.RowsColumnTypePrecisionScale); ok {
		t.precision, t.scale, t.hasPrecision = r.ColumnTypePrecisionScale(index)
	}
	if r, ok := rows.(driver.RowsColumnTypeNullable); ok {
		t.nullable, t.hasNullable = r.ColumnTypeNullable(index)
	}
	return t
}

func (r *trackedRows) columnType(index int) columnType {
	if r.types != nil {
		return r.types[index]
	}
	return readColumnType(r.source, index)
}

// ColumnTypeDatabaseTypeName implements driver.RowsColumnTypeDatabaseTypeName.
func (r *trackedRows) ColumnTypeDatabaseTypeName(index int) string { return r.columnType(index).name }

// ColumnTypeScanType implements driver.RowsColumnTypeScanType.
func (r *trackedRows) ColumnTypeScanType(index int) reflect.Type { return r.columnType(index).scanType }

// ColumnTypeLength implements driver.RowsColumnTypeLength.
func (r *trackedRows) ColumnTypeLength(index int) (length int64, ok bool) {
	t := r.columnType(index)
	return t.length, t.hasLength
}

// ColumnTypePrecisionScale implements driver.RowsColumnTypePrecisionScale.
func (r *trackedRows) ColumnTypePrecisionScale(index int) (precision, scale int64, ok bool) {
	t := r.columnType(index)
	return t.precision, t.scale, t.hasPrecision
}

// ColumnTypeNullable implements driver.RowsColumnTypeNullable.
func (r *trackedRows) ColumnTypeNullable(index int) (nullable, ok bool) {
	t := r.columnType(index)
	return t.nullable, t.hasNullable
}
