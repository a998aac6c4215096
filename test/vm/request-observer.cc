// Observes what the provider asks of a NIC, where soft-RoCE is more tolerant than real NICs. This
// addon is loaded before libibverbs, and intercepts the creation of queue pairs.
//
// mlx5 delivers a small message or read result inside the completion, and `ibv_poll_cq` copies it to
// the address that was posted. So each posted address must be that of memory of this process.
#include <dlfcn.h>
#include <infiniband/verbs.h>
#include <node_api.h>
#include <sys/uio.h>
#include <unistd.h>

#include <string>
#include <utility>
#include <vector>

namespace {

std::vector<ibv_qp*> queuePairs;  // that exist
int receives = 0, reads = 0, invalidAddresses = 0;
int (*postReceive)(ibv_qp*, ibv_recv_wr*, ibv_recv_wr**);
int (*postSend)(ibv_qp*, ibv_send_wr*, ibv_send_wr**);

template <typename Function>
Function originalFunction(const char* name) {
  return reinterpret_cast<Function>(::dlsym(RTLD_NEXT, name));
}

/** Copies the first byte onto itself. The system call fails where `memcpy` would crash. */
void checkAddress(const ibv_sge& piece) {
  const iovec first{reinterpret_cast<void*>(piece.addr), 1};
  invalidAddresses += ::process_vm_writev(::getpid(), &first, 1, &first, 1, 0) != 1;
}

int observeReceive(ibv_qp* qp, ibv_recv_wr* request, ibv_recv_wr** rejected) {
  ++receives;
  checkAddress(*request->sg_list);
  return postReceive(qp, request, rejected);
}

int observeSend(ibv_qp* qp, ibv_send_wr* request, ibv_send_wr** rejected) {
  if (request->opcode == IBV_WR_RDMA_READ) {
    ++reads;
    checkAddress(*request->sg_list);
  }
  return postSend(qp, request, rejected);
}

/** () → the counts, and the attributes of each queue pair, as JSON. */
napi_value onObserve(napi_env env, napi_callback_info) {
  const auto field = [](const char* name, int value) {
    return std::string("\"") + name + "\":" + std::to_string(value);
  };
  std::string list;
  for (ibv_qp* qp : queuePairs) {
    ibv_qp_attr attributes{};
    ibv_qp_init_attr initial;
    ::ibv_query_qp(qp, &attributes, IBV_QP_TIMEOUT | IBV_QP_AV, &initial);
    list += (list.empty() ? "{" : ",{") + field("timeout", attributes.timeout) + "," +
            field("trafficClass", attributes.ah_attr.grh.traffic_class) + "}";
  }
  const std::string json = "{" + field("receives", receives) + "," + field("reads", reads) + "," +
                           field("invalidAddresses", invalidAddresses) + ",\"queuePairs\":[" +
                           list + "]}";
  napi_value text;
  napi_create_string_utf8(env, json.data(), json.size(), &text);
  return text;
}

/** () → undefined. From here on, all devices claim to be iWARP devices. */
napi_value onPoseAsIwarp(napi_env, napi_callback_info) {
  // The list is not freed, so that the library keeps the changed devices.
  for (ibv_device** device = ::ibv_get_device_list(nullptr); *device != nullptr; ++device)
    (*device)->transport_type = IBV_TRANSPORT_IWARP;
  return nullptr;
}

}  // namespace

extern "C" ibv_qp* ibv_create_qp(ibv_pd* domain, ibv_qp_init_attr* attributes) {
  ibv_qp* qp = originalFunction<decltype(&ibv_create_qp)>("ibv_create_qp")(domain, attributes);
  if (qp == nullptr) return nullptr;
  ibv_context_ops& operations = qp->context->ops;
  if (operations.post_recv != observeReceive) {
    postReceive = std::exchange(operations.post_recv, observeReceive);
    postSend = std::exchange(operations.post_send, observeSend);
  }
  queuePairs.push_back(qp);
  return qp;
}

extern "C" int ibv_destroy_qp(ibv_qp* qp) {
  std::erase(queuePairs, qp);
  return originalFunction<decltype(&ibv_destroy_qp)>("ibv_destroy_qp")(qp);
}

extern "C" napi_value napi_register_module_v1(napi_env env, napi_value exports) {
  const auto add = [&](const char* name, napi_callback callback) {
    napi_value function;
    napi_create_function(env, name, NAPI_AUTO_LENGTH, callback, nullptr, &function);
    napi_set_named_property(env, exports, name, function);
  };
  add("observe", onObserve);
  add("poseAsIwarp", onPoseAsIwarp);
  return exports;
}
