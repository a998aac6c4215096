#include "../providers/verbs/nic.h"
#include "functions.h"

namespace rdma {

Napi::Value probeNic(Call& call, const std::string& name) {
  const Napi::Env env = call.env();
  const Result<verbs::NicReport> report = verbs::probe(name);
  if (!report) return raise(env, report.failure());
  Napi::Array registrationCosts = Napi::Array::New(env);
  for (const auto& [bytes, microseconds] : report->registrationCosts) {
    Napi::Object cost = Napi::Object::New(env);
    cost.Set("bytes", bytes);
    cost.Set("microseconds", microseconds);
    registrationCosts.Set(registrationCosts.Length(), cost);
  }
  Napi::Object object = Napi::Object::New(env);
  object.Set("queuePairsMax", report->queuePairsMax);
  object.Set("memoryRegionsMax", report->memoryRegionsMax);
  object.Set("hasMemoryWindows", report->hasMemoryWindows);
  object.Set("registrationCosts", registrationCosts);
  return object;
}

}  // namespace rdma
