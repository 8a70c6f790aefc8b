// The functions of libcurl that `web_request.hpp` uses. It is loaded when it is first needed,
// because it brings twenty other libraries, and the program `cluster` would load them at every
// start.
//
// libcurl calls OpenSSL, so its functions may only be called while an `OpensslUse` exists.
#pragma once

#include <curl/curl.h>

#include "cluster/result.hpp"

namespace cluster::net {

struct Curl {
  decltype(&::curl_easy_init) open = nullptr;
  decltype(&::curl_easy_setopt) set = nullptr;
  decltype(&::curl_easy_cleanup) close = nullptr;
  decltype(&::curl_easy_strerror) describe = nullptr;
  decltype(&::curl_slist_append) add_header = nullptr;
  decltype(&::curl_slist_free_all) free_headers = nullptr;
  decltype(&::curl_multi_init) open_many = nullptr;
  decltype(&::curl_multi_cleanup) close_many = nullptr;
  decltype(&::curl_multi_setopt) set_many = nullptr;
  decltype(&::curl_multi_add_handle) add = nullptr;
  decltype(&::curl_multi_remove_handle) remove = nullptr;
  decltype(&::curl_multi_perform) perform_many = nullptr;
  decltype(&::curl_multi_poll) wait = nullptr;
  decltype(&::curl_multi_wakeup) wake = nullptr;
  decltype(&::curl_multi_info_read) next_end = nullptr;

  // Returns the library, or an error that names the missing package.
  static Result<const Curl*> load();
};

}  // namespace cluster::net
