// Linked without OpenSSL, as an addon in a Node that does not export its functions: the addon must
// notice it instead of calling them.
#include <cstdio>

#include "../../native/crypto/openssl_curve.h"
#include "../../rdma-binding/native/addon/sha256.h"

int main() {
  if (bulk::openssl::available() || addon::Sha256::available()) return 1;
  std::puts("no function is available");
}
