/**
 * Tests with Apache's Java client.
 *
 * <p>Most tests use a {@link onceberg.interop.LossyProxy} between {@code RESTCatalog} and the server.
 * The proxy applies a fault. Then the test checks the result for the client, the catalog, and the
 * files of the table. {@link onceberg.interop.Subject} describes the server. The tests pass with any
 * server that implements the {@code Idempotency-Key} header.
 */
package onceberg.interop;
