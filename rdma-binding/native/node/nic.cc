#include "../providers/verbs/nic.h"
#include "conversions.h"
#include "functions.h"

namespace rdma {

Napi::Value probeNic(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const Result<verbs::NicReport> report = verbs::probe(textOf(info[0]));
  if (!report) return raise(env, report.failure());
  const auto number = [&](auto value) {
    return Napi::Number::New(env, static_cast<double>(value));
  };
  Napi::Array registrationCosts = Napi::Array::New(env);
  for (const auto& [bytes, microseconds] : report->registrationCosts) {
    Napi::Object cost = Napi::Object::New(env);
    cost.Set("bytes", number(bytes));
    cost.Set("microseconds", number(microseconds));
    registrationCosts.Set(registrationCosts.Length(), cost);
  }
  Napi::Object object = Napi::Object::New(env);
  object.Set("queuePairsMax", number(report->queuePairsMax));
  object.Set("memoryRegionsMax", number(report->memoryRegionsMax));
  object.Set("memoryRegionBytesMax", number(report->memoryRegionBytesMax));
  object.Set("hasMemoryWindows", Napi::Boolean::New(env, report->hasMemoryWindows));
  object.Set("registrationCosts", registrationCosts);
  return object;
}

}  // namespace rdma
