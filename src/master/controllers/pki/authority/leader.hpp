// Drives admission.hpp and controller.hpp during one term, with one commit at a time, and signs the
// certificates. Node thread only.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "cluster/log.hpp"
#include "master/controllers/pki/authority/admission.hpp"
#include "master/controllers/pki/authority/controller.hpp"
#include "master/controllers/pki/authority/rate_limit.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::pki {

class Holder;

// The parts of a master, which must outlive their users.
struct MasterParts {
  runtime::Host& host;
  Log& log;
  const ClusterState& state;
  master::MasterDriver& master;
  std::shared_ptr<SecretBox> secrets;
  std::string secrets_key_file;
  std::function<void(const Error&)> on_failed;
};

Response refusal(const Error&);

class Leader {
 public:
  using Reply = std::function<void(Response)>;

  // `trust` returns the present one, with the signing key.
  Leader(const MasterParts&, std::function<const Trust&()> trust);
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;
  ~Leader();  // Refuses the open requests.

  // The sender has proved that it has the key of `certificate`.
  void on_request(Request, const std::string& certificate, const std::string& from, Reply);
  void on_document(const std::string& name);

 private:
  struct Pending {
    Applicant applicant;
    std::string certificate;
    Reply reply;
    Time deadline;
  };

  void on_alarm();
  void work();
  void control();
  ControllerInput controller_input();
  void finish_founding(const Founder&);
  void serve_first();
  Result<Response> response_to(const Pending&, const IdentityRecord&);
  void finish_first(Result<Response>);
  void propose(ClusterCommand, bool is_for_request);
  void on_committed(const Result<void>&, bool is_for_request);

  const MasterParts& parts_;
  std::function<const Trust&()> trust_;
  std::shared_ptr<Holder> holder_;  // Null if this master's own certificate is not managed.
  Logger logger_;
  Documents documents_;
  std::deque<Pending> pending_;
  bool is_committing_ = false;
  bool is_control_due_ = true;
  Position members_since_;
  Time members_stable_at_ = Time::min();
  RateLimit failed_joins_{10, std::chrono::seconds(6)};     // By address.
  RateLimit requests_{20, std::chrono::milliseconds(500)};  // By key.
  RateLimit reports_{20, std::chrono::seconds(10)};         // Audit rows and warnings.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::pki
