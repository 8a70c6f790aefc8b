// The controller of the CA. It drives admission.hpp and controller.hpp, and signs the certificates.
// Its only key is `own_key`, so there is one commit at a time.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "cluster/log.hpp"
#include "master/control/controller.hpp"
#include "master/controllers/pki/authority/admission.hpp"
#include "master/controllers/pki/authority/controller.hpp"
#include "master/controllers/pki/authority/current_trust.hpp"
#include "master/controllers/pki/authority/rate_limit.hpp"
#include "master/controllers/pki/authority/signer.hpp"

namespace cluster::pki {

class Holder;

Response refusal(const Error&);

class Leader final : public master::Controller {
 public:
  using Reply = std::function<void(Response)>;

  explicit Leader(master::ControllerContext&);  // The surroundings must have a signer.
  ~Leader() override;                           // Refuses the open requests.

  // The sender has proved that it has the key of `certificate`.
  void on_request(Request, const std::string& certificate, const std::string& from, Reply,
                  ResolvedNames = {});

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;
  std::string broken_invariant() const override;

 private:
  struct Pending {
    Applicant applicant;
    std::string certificate;
    Reply reply;
    Time deadline;
  };

  void control_soon();
  void control();
  ControllerInput controller_input();
  void finish_founding(const Founder&);
  void serve_first();
  Result<Response> response_to(const Pending&, const IdentityRecord&);
  void finish_first(Result<Response>);
  void propose(ClusterCommand, bool is_for_request);
  void on_committed(const Result<void>&, bool is_for_request);

  master::ControllerContext& context_;
  Signer& signer_;
  CurrentTrust trust_;
  std::shared_ptr<Holder> holder_;  // Null if this master's own certificate is not managed.
  std::deque<Pending> pending_;
  Time control_at_{};  // From then on, `control` comes before the requests.
  Position members_since_;
  Time members_stable_at_ = Time::min();
  RateLimit failed_joins_{10, std::chrono::seconds(6)};     // By address.
  RateLimit requests_{20, std::chrono::milliseconds(500)};  // By key.
  RateLimit reports_{20, std::chrono::seconds(10)};         // Audit rows and warnings.
};

}  // namespace cluster::pki
