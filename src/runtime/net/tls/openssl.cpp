#include "runtime/net/tls/openssl.hpp"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <thread>

namespace cluster::net {
namespace {

// These have no destructors, because they are used until the process ends.
std::atomic<int> openssl_uses = 0;  // Uses on all threads.
std::atomic<bool> is_openssl_over = false;
thread_local int own_openssl_uses = 0;

void end_openssl_uses() {
  constexpr int patience_ms =
      1000;  // A thread that is stuck must not keep the process from ending.
  is_openssl_over = true;
  for (int i = 0; i < patience_ms && openssl_uses > own_openssl_uses; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

// Handlers of exit() run in reverse order, so OpenSSL must register its own first.
bool register_end() {
  // Without any option, this call would return before it registers the handler.
  ::OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CRYPTO_STRINGS, nullptr);
  std::atexit(end_openssl_uses);
  // Only the thread that called fork exists in the child.
  ::pthread_atfork(nullptr, nullptr, [] { openssl_uses = own_openssl_uses; });
  return true;
}

}  // namespace

OpensslUse::OpensslUse() {
  [[maybe_unused]] static const bool is_registered = register_end();
  ++openssl_uses;
  ++own_openssl_uses;
  is_allowed_ = !is_openssl_over;
}

OpensslUse::~OpensslUse() {
  --own_openssl_uses;
  --openssl_uses;
}

std::string take_openssl_error() {
  unsigned long code = ERR_peek_last_error();
  const char* reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  ERR_clear_error();
  return reason == nullptr ? "OpenSSL does not say why" : reason;
}

BioPointer open_pem(const std::string& text) {
  return BioPointer(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

CertificatePointer read_certificate(BIO* pem) {
  return CertificatePointer(PEM_read_bio_X509(pem, nullptr, nullptr, nullptr));
}

KeyPointer read_key(BIO* pem) {
  // OpenSSL's default password prompt would read the terminal of the embedding program.
  auto no_password = [](char*, int, int, void*) { return -1; };
  return KeyPointer(PEM_read_bio_PrivateKey(pem, nullptr, no_password, nullptr));
}

std::string to_text(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return "a time that cannot be read";
  char text[64];
  std::snprintf(text, sizeof text, "%04d-%02d-%02d %02d:%02d:%02d UTC", parts.tm_year + 1900,
                parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec);
  return text;
}

}  // namespace cluster::net
