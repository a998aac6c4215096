#include "../providers.h"
#include "library.h"

#ifdef VERBATIM_HAS_VERBS
#include "endpoint.h"

namespace rdma::verbs {

namespace {

class VerbsListener final : public Listener {
 public:
  VerbsListener(const Library& verbs, NicSettings settings, ConnectionManager manager)
      : verbs_(verbs), settings_(settings), manager_(std::move(manager)) {}

  int descriptor() const override { return manager_.descriptor(); }

  Result<std::unique_ptr<Endpoint>> accept() override {
    ConnectionManager::Event event;
    if (!manager_.next(event)) return nullptr;
    // After a bond has moved the address to another port, only a new listener gets its requests.
    if (event.type == RDMA_CM_EVENT_DEVICE_REMOVAL || event.type == RDMA_CM_EVENT_ADDR_CHANGE) {
      return Failure{Code::nicRemoved, "the NIC of the listener was removed, or lost its address"};
    }
    if (event.type != RDMA_CM_EVENT_CONNECT_REQUEST) return nullptr;
    Result<std::unique_ptr<Endpoint>> endpoint = VerbsEndpoint::accept(verbs_, settings_, event.id);
    // The peer may have given up already, and the next one may succeed.
    if (!endpoint) return Failure{Code::peerGone, endpoint.failure().message};
    return endpoint;
  }

 private:
  const Library& verbs_;
  const NicSettings settings_;
  ConnectionManager manager_;
};

class VerbsProvider final : public Provider {
 public:
  VerbsProvider(const Library& verbs, NicSettings settings)
      : verbs_(verbs), settings_(settings) {}

  Result<std::unique_ptr<Endpoint>> connect(const std::string& text) override {
    Result<Address> address = resolver_.tryResolve(text);
    if (!address) return address.failure();
    return VerbsEndpoint::connect(verbs_, settings_, *address);
  }

  Result<std::unique_ptr<Listener>> listen(const std::string& text) override {
    Result<Address> address = resolve(text);
    if (!address) return address.failure();
    Result<ConnectionManager> manager = ConnectionManager::open(verbs_);
    if (!manager) return manager.failure();
    if (verbs_.rdma_bind_addr(manager->id(), address->get()) != 0 ||
        verbs_.rdma_listen(manager->id(), backlog) != 0) {
      return bindFailure(text);
    }
    if (manager->id()->verbs == nullptr) {
      return Failure{Code::badArgument, text + " is not an address of an RDMA device"};
    }
    const Result<bool> configured = manager->configure(settings_);
    if (!configured) return configured.failure();
    return std::make_unique<VerbsListener>(verbs_, settings_, std::move(*manager));
  }

 private:
  const Library verbs_;
  const NicSettings settings_;
  AddressResolver resolver_;
};

/** Empty if one of the NICs of this machine is of a supported kind. */
std::string whyNoNic(const Library& verbs) {
  std::string reason = "no RDMA device found";
  int count = 0;
  ibv_device** devices = verbs.ibv_get_device_list(&count);
  if (devices == nullptr) return reason;
  for (int i = 0; i < count && !reason.empty(); ++i) reason = whyUnsupported(*devices[i]);
  verbs.ibv_free_device_list(devices);
  return reason;
}

}  // namespace

Result<std::unique_ptr<Provider>> open(NicSettings settings) {
  Result<Library> verbs = Library::load();
  if (!verbs) return verbs.failure();
  const std::string reason = whyNoNic(*verbs);
  if (!reason.empty()) return Failure{Code::system, reason};
  return std::make_unique<VerbsProvider>(*verbs, settings);
}

}  // namespace rdma::verbs

#else

namespace rdma::verbs {

Result<std::unique_ptr<Provider>> open(NicSettings) { return notBuilt(); }

}  // namespace rdma::verbs
#endif
