// The clusters that a user has saved with `cluster login` or `cluster context add`. Each context is
// a directory of `Credentials` below ~/.config/cluster/contexts. Link `cluster::node`.
//
//   for (const std::string& name : Contexts::names()) {
//     const auto site = ContextClient::open(name).value();
//     site.client().service_api().deploy(spec).get().value();
//   }
//
// Threads: all functions block, and may be called from any thread.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.hpp"
#include "cluster/credentials.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct Contexts {
  // Commands know the cluster of this machine by this name. No saved context has it.
  static constexpr std::string_view local = "local";

  static std::vector<std::string> names();  // Sorted.
  static std::string current();             // The choice of `use`. Default: `local`.
  static Result<void> use(std::string_view name);
  // `Credentials::enroll` in this directory saves the context. Fails for an invalid name.
  static Result<std::string> directory(const std::string& name);
  // With a `refresh_timeout`, it brings the certificate up to date and fails if that is revoked.
  static Result<Credentials> open(const std::string& name, Duration refresh_timeout = {});
};

// A client of a saved context, with a runtime of its own. It must outlive the client's copies.
class ContextClient {
 public:
  // `timeout` is that of `ClientOptions`. A cluster that does not respond is no error yet.
  // Otherwise the client has the user's only project (`CallerInfo::project`) as its scope.
  static Result<ContextClient> open(const std::string& name,
                                    Duration timeout = std::chrono::seconds(15));

  const Client& client() const;

 private:
  struct Impl;
  explicit ContextClient(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
