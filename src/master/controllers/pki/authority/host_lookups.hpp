// Looks up the names for which agents request certificates. The system cannot cancel a look-up, so
// each has a thread for which nobody waits. Node thread only.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "master/controllers/pki/authority/admission.hpp"
#include "runtime/host.hpp"

namespace cluster::pki {

class HostLookups {
 public:
  using OnResolved = std::function<void(ResolvedNames)>;

  explicit HostLookups(runtime::Host&);

  // Calls `on_resolved` by the timeout, perhaps inside this call. Nothing is looked up while an
  // earlier look-up for this key runs, or too many others do.
  void resolve(const std::string& key, const std::vector<std::string>& names, Duration timeout,
               OnResolved on_resolved);

 private:
  struct Batch {
    std::map<std::string, std::shared_future<std::vector<std::string>>> names{};
    Time deadline{};
    OnResolved on_resolved{};  // Empty after the deadline.
  };

  void collect();

  runtime::Host& host_;
  std::map<std::string, Batch> batches_;  // By the applicant's key.
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::pki
