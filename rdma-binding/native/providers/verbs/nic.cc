#include "nic.h"

#include "registered-memory.h"

#ifdef VERBATIM_HAS_VERBS
#include <chrono>

namespace rdma::verbs {

namespace {

constexpr std::array<uint64_t, 4> sizes{64 << 10, 1 << 20, 10 << 20, 64 << 20};

/** An open device, closed by the destructor. */
struct OpenNic {
  const Library& verbs;
  ibv_context* context = nullptr;
  ibv_pd* domain = nullptr;

  ~OpenNic() {
    if (domain != nullptr) checkRelease("a protection domain", verbs.ibv_dealloc_pd(domain));
    if (context != nullptr) checkRelease("a device", verbs.ibv_close_device(context));
  }
};

ibv_context* openNic(const Library& verbs, const std::string& name) {
  int count = 0;
  ibv_device** devices = verbs.ibv_get_device_list(&count);
  ibv_context* context = nullptr;
  errno = ENODEV;
  for (int i = 0; i < count && context == nullptr; ++i) {
    if (name == verbs.ibv_get_device_name(devices[i])) context = verbs.ibv_open_device(devices[i]);
  }
  const int error = errno;
  if (devices != nullptr) verbs.ibv_free_device_list(devices);
  errno = error;
  return context;
}

}  // namespace

Result<NicReport> probe(const std::string& name) {
  Result<Library> library = Library::load();
  if (!library) return library.failure();
  const Library& verbs = *library;
  OpenNic nic{verbs, openNic(verbs, name)};
  if (nic.context == nullptr) return systemFailure("open " + name);
  ibv_device_attr attributes;
  nic.domain = verbs.ibv_alloc_pd(nic.context);
  if (nic.domain == nullptr || verbs.ibv_query_device(nic.context, &attributes) != 0) {
    return systemFailure("query " + name);
  }
  NicReport report{static_cast<uint64_t>(attributes.max_qp),
                   static_cast<uint64_t>(attributes.max_mr),
                   (attributes.device_cap_flags & IBV_DEVICE_MEM_WINDOW_TYPE_2B) != 0,
                   {}};
  for (size_t i = 0; i < sizes.size(); ++i) {
    using Clock = std::chrono::steady_clock;
    const Pages memory(sizes[i]);
    if (!memory) return systemFailure("map memory");
    const Clock::time_point begin = Clock::now();
    const Registration registration =
        Registration::forPeer(verbs, nic.domain, memory.span(), IBV_ACCESS_REMOTE_WRITE);
    if (!registration) {
      return systemFailure("register " + std::to_string(sizes[i] >> 10) + " KiB");
    }
    const std::chrono::duration<double, std::micro> took = Clock::now() - begin;
    report.registrationCosts[i] = {sizes[i], took.count()};
  }
  return report;
}

}  // namespace rdma::verbs

#else

namespace rdma::verbs {

Result<NicReport> probe(const std::string&) { return notBuilt(); }

}  // namespace rdma::verbs
#endif
