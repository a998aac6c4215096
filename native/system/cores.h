// The system calls of `orderer/runtime/cores.ts`, which gives the reasons. Only the main thread calls
// these functions.
#pragma once

#include <sched.h>

#include "../../rdma-binding/native/addon/binding.h"

namespace bulk::cores {

/// The cores that the thread was allowed at the first call. Empty if the system does not tell.
inline const cpu_set_t& allowed() {
  static const cpu_set_t atFirstCall = [] {
    cpu_set_t cores;
    if (sched_getaffinity(0, sizeof cores, &cores) != 0) CPU_ZERO(&cores);
    return cores;
  }();
  return atFirstCall;
}

inline uint32_t count() { return CPU_COUNT(&allowed()); }

/// Confines the thread to the allowed core with this index. False if the system refuses that.
inline bool bind(uint32_t index) {
  cpu_set_t chosen;
  CPU_ZERO(&chosen);
  for (uint32_t core = 0, passed = 0; core < CPU_SETSIZE; core++)
    if (CPU_ISSET(core, &allowed()) && passed++ == index) CPU_SET(core, &chosen);
  return sched_setaffinity(0, sizeof chosen, &chosen) == 0;
}

inline bool unbind() { return sched_setaffinity(0, sizeof allowed(), &allowed()) == 0; }

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  addon::setFunction<count>(exports, "count");
  addon::setFunction<bind>(exports, "bind");
  addon::setFunction<unbind>(exports, "unbind");
  return exports;
}

}  // namespace bulk::cores
