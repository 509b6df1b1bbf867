package document

// Warning is a non-fatal problem with a node. [Locator.Errorf] can add its file, line and operation
// once the tree has stopped changing.
type Warning struct {
	Pointer Pointer
	Problem string
}
