#include "library.h"

#ifdef VERBATIM_HAS_VERBS
#include <dlfcn.h>

#include <cstdlib>

namespace rdma::verbs {

namespace {

/** The library is never unloaded, since it keeps each device open that it has seen. */
void* loadFile(const char* name) { return ::dlopen(name, RTLD_NOW | RTLD_NODELETE); }

Failure missing(const char* what, const char* package) {
  return {Code::system, std::string(what) + " not found: install " + package};
}

}  // namespace

Result<Library> Library::load() {
  // After a driver is reloaded, the kernel has released all objects, and destroying one fails with
  // EIO. Without this variable, the library then keeps its own memory of that object.
  ::setenv("RDMAV_ALLOW_DISASSOC_DESTROY", "1", 0);
  void* verbs = loadFile("libibverbs.so.1");
  if (verbs == nullptr) return missing("libibverbs.so.1", "libibverbs1 and ibverbs-providers");
  void* manager = loadFile("librdmacm.so.1");
  if (manager == nullptr) return missing("librdmacm.so.1", "librdmacm1");
  Library library;
  bool isWhole = true;
#define VERBATIM_FIND(from, name)                                                \
  library.name = reinterpret_cast<decltype(library.name)>(::dlsym(from, #name)); \
  isWhole = isWhole && library.name != nullptr;
#define VERBATIM_FIND_VERBS(name) VERBATIM_FIND(verbs, name)
#define VERBATIM_FIND_MANAGER(name) VERBATIM_FIND(manager, name)
  VERBATIM_IBVERBS(VERBATIM_FIND_VERBS)
  VERBATIM_RDMACM(VERBATIM_FIND_MANAGER)
  if (!isWhole)
    return Failure{Code::system, "libibverbs or librdmacm is too old: version 28 is needed"};
  // Before Linux 5.12, a child process could take over the pages of a NIC's queues. The call fails
  // if other code in this process has used the library before, and is needless on later kernels.
  library.ibv_fork_init();
  return library;
}

}  // namespace rdma::verbs
#endif
