package onceberg.interop;

import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.rest.RESTCompatibilityKitCatalogTests;
import org.junit.jupiter.api.AfterEach;

/** Four tests that Apache's kit always skips: names with slashes, and nested namespaces. */
public class SlashesAndLevelsTest extends RESTCompatibilityKitCatalogTests {
  @Override
  protected boolean supportsNamesWithSlashes() {
    return true;
  }

  @Override
  protected boolean supportsNestedNamespaces() {
    return true;
  }

  /** Cleans up, because the kit does not, and two tests use the same namespace. */
  @AfterEach
  void dropParent() {
    Namespace parent = Namespace.of("parent");
    if (catalog().namespaceExists(parent)) {
      catalog().listNamespaces(parent).forEach(catalog()::dropNamespace);
      catalog().dropNamespace(parent);
    }
  }
}
