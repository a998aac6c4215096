// A PKCS #11 library that passes its calls on to SoftHSM, with the faults that the files beside it name. It adds a
// byte to the files `signatures` and `logins` for each such call.
#include <dlfcn.h>
#include <pkcs11/pkcs11.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <mutex>
#include <string>

namespace {

CK_FUNCTION_LIST real;
CK_FUNCTION_LIST functions;
std::string folder;
std::mutex device;
std::atomic<bool> wasRemoved;
bool hadOneKey;

bool has(const char* fault) { return access((folder + fault).c_str(), F_OK) == 0; }

void count(const char* file) { std::ofstream(folder + file, std::ios::app) << '.'; }

/** As in many libraries, a token that has returned is found only after a new initialisation. */
bool isRemoved() {
  if (has("removed")) wasRemoved = true;
  return wasRemoved;
}

CK_RV openSession(CK_SLOT_ID slot, CK_FLAGS flags, void* data, CK_NOTIFY notify, CK_SESSION_HANDLE* session) {
  static CK_SESSION_HANDLE last;
  CK_SESSION_INFO info;
  if (isRemoved()) return CKR_DEVICE_REMOVED;
  if (has("writing-only") && !(flags & CKF_RW_SESSION)) return CKR_ARGUMENTS_BAD;
  if (has("one-session") && real.C_GetSessionInfo(last, &info) == CKR_OK) return CKR_SESSION_COUNT;
  const CK_RV result = real.C_OpenSession(slot, flags, data, notify, session);
  last = *session;
  return result;
}

CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR* pin, CK_ULONG length) {
  count("logins");
  if (has("vendor-error")) return CKR_VENDOR_DEFINED + 0x1234;
  return real.C_Login(session, user, pin, length);
}

CK_RV getTokenInfo(CK_SLOT_ID slot, CK_TOKEN_INFO* info) {
  const CK_RV result = real.C_GetTokenInfo(slot, info);
  if (has("final-try")) info->flags |= CKF_USER_PIN_FINAL_TRY;
  return result;
}

/** As in nShield's library, a process that has started while a key was absent never finds it. */
CK_RV findObjectsInit(CK_SESSION_HANDLE session, CK_ATTRIBUTE* wanted, CK_ULONG count) {
  const auto idOf = [&] { return std::string(static_cast<char*>(wanted[1].pValue), wanted[1].ulValueLen); };
  static const std::string firstId = idOf();
  if (hadOneKey && idOf() != firstId) std::memset(wanted[1].pValue, 0, wanted[1].ulValueLen);
  return real.C_FindObjectsInit(session, wanted, count);
}

CK_RV signInit(CK_SESSION_HANDLE session, CK_MECHANISM* mechanism, CK_OBJECT_HANDLE key) {
  CK_SESSION_INFO info;
  const bool losesSessions = unlink((folder + "reset").c_str()) == 0;
  if (losesSessions && real.C_GetSessionInfo(session, &info) == CKR_OK) real.C_CloseAllSessions(info.slotID);
  return isRemoved() ? CKR_DEVICE_REMOVED : real.C_SignInit(session, mechanism, key);
}

CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE* digest, CK_ULONG length, CK_BYTE* signature, CK_ULONG* signatureLength) {
  if (has("crashing")) _exit(1);
  while (has("hung")) usleep(10'000);
  std::unique_lock lock(device, std::defer_lock);
  if (has("serial")) lock.lock();
  if (has("slow")) usleep(10'000);
  count("signatures");
  const CK_RV result = real.C_Sign(session, digest, length, signature, signatureLength);
  if (has("garbling")) signature[0] ^= 1;
  return result;
}

}  // namespace

extern "C" CK_RV C_GetFunctionList(CK_FUNCTION_LIST** list) {
  Dl_info self;
  dladdr(&real, &self);
  folder = self.dli_fname;
  folder.erase(folder.rfind('/') + 1);
  setenv("SOFTHSM2_CONF", (folder + "softhsm2.conf").c_str(), 1);
  void* library = dlopen(SOFTHSM_LIBRARY, RTLD_NOW);
  CK_FUNCTION_LIST* found;
  reinterpret_cast<CK_C_GetFunctionList>(dlsym(library, "C_GetFunctionList"))(&found);
  functions = real = *found;
  functions.C_OpenSession = openSession;
  functions.C_Login = login;
  functions.C_GetTokenInfo = getTokenInfo;
  functions.C_FindObjectsInit = findObjectsInit;
  hadOneKey = has("one-key");
  functions.C_SignInit = signInit;
  functions.C_Sign = sign;
  *list = &functions;
  return CKR_OK;
}
