#include "runtime/net/curl.hpp"

#include <dlfcn.h>

#include <type_traits>

namespace cluster::net {
namespace {

// Returns false if the library or one of its functions is missing.
bool find_all(Curl& curl) {
  void* library = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) return false;
  const auto find = [library](auto& function, const char* name) {
    function =
        reinterpret_cast<std::remove_reference_t<decltype(function)>>(::dlsym(library, name));
    return function != nullptr;
  };
  decltype(&::curl_global_init) start = nullptr;
  return find(start, "curl_global_init") && find(curl.open, "curl_easy_init") &&
         find(curl.set, "curl_easy_setopt") && find(curl.close, "curl_easy_cleanup") &&
         find(curl.describe, "curl_easy_strerror") && find(curl.add_header, "curl_slist_append") &&
         find(curl.free_headers, "curl_slist_free_all") &&
         find(curl.open_many, "curl_multi_init") && find(curl.close_many, "curl_multi_cleanup") &&
         find(curl.set_many, "curl_multi_setopt") && find(curl.add, "curl_multi_add_handle") &&
         find(curl.remove, "curl_multi_remove_handle") &&
         find(curl.perform_many, "curl_multi_perform") && find(curl.wait, "curl_multi_poll") &&
         find(curl.wake, "curl_multi_wakeup") && find(curl.next_end, "curl_multi_info_read") &&
         start(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

}  // namespace

Result<const Curl*> Curl::load() {
  static Curl loaded;
  static const bool is_complete = find_all(loaded);
  if (is_complete) return &loaded;
  return Error{Errc::unsupported, "libcurl.so.4 is not installed (Debian: libcurl4)"};
}

}  // namespace cluster::net
