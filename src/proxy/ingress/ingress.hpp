// Leads people outside the cluster to its services: HAProxy listens at the ports of this machine.
//
// Blocks, so use it on a background thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/logger.hpp"
#include "cluster/result.hpp"
#include "proxy/haproxy.hpp"
#include "proxy/ingress/ingress_plan.hpp"
#include "proxy/ingress/site_certificates.hpp"
#include "runtime/file_lock.hpp"

namespace cluster::proxy {

struct IngressSettings {
  std::string directory{};  // Absolute; for the files of HAProxy, and of one entrance only.
  IngressPlaces places{};
  std::string certificates{};  // The directory of the certificates, if it takes HTTPS.
};

class Ingress {
 public:
  Ingress(IngressSettings, const Logger&);

  // Finds out whether the entrance can work here. Call it first.
  Result<void> prepare();
  // Publishes the services of this list. Returns false, because it wants to be called again in ten
  // seconds: certificates change, and HAProxy may end.
  bool apply(const wire::InstanceRows&);
  void stop();  // Ends HAProxy with its connections.

 private:
  void refresh_certificates();
  bool may_open(const IngressService&);
  void tell_haproxy(const std::vector<IngressService>&);
  void complain(std::string_view event, const std::string& what, const std::string& why);

  const IngressSettings settings_;
  const Logger logger_;
  runtime::FileLock lock_;
  Haproxy haproxy_;
  SiteCertificates certificates_;
  IngressPlan plan_;
  bool is_configured_ = false;  // `plan_` is what HAProxy does.
  std::set<std::string> open_;  // "0.0.0.0:5432": HAProxy listens there.
  // The problems of this call of `apply` and of the one before: the log has each once.
  std::set<std::string> problems_;
  std::set<std::string> last_problems_;
};

}  // namespace cluster::proxy
