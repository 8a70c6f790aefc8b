// HTTP requests that a master sends itself, to login providers. They block, so they need a thread
// of their own.
#pragma once

#include <functional>
#include <string>

#include "cluster/result.hpp"

namespace cluster::gateway {

struct FetchRequest {
  std::string url{};
  std::string form{};  // The body of a POST request; empty: GET.
  std::string user{};  // With `password`: Basic authentication.
  std::string password{};
  std::string bearer{};  // A token for Bearer authentication.
};

struct FetchedPage {
  int status = 0;
  std::string body{};
};

using Fetch = std::function<Result<FetchedPage>(const FetchRequest&)>;

// "https://...", or "http://" to this machine.
bool is_private_url(const std::string& url);

// Returns a function that trusts the authorities in `authorities_file`, or those of the system if
// it is empty. It follows no redirects, uses only private URLs, and gives up after some seconds.
Fetch make_fetch(std::string authorities_file);

}  // namespace cluster::gateway
