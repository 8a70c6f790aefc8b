// The certificates of an enrolled directory, and the thread that keeps them up to date. It has a
// runtime of its own, so it works with any number of others. Any thread may call it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>

#include "api/pki/holder/channel.hpp"
#include "api/pki/holder/folder.hpp"
#include "cluster/runtime.hpp"
#include "runtime/net/tls/shared_secret.hpp"

namespace cluster::pki {

// A master admits newcomers that have this secret: see `Enrollment::secret`.
struct SharedSecret {
  net::DerivedKeys keys;
  std::size_t voters = 0;
  std::string space;
};

class Holder final : public CertificateSource {
 public:
  static Result<std::shared_ptr<Holder>> open(const Folder&);
  // Returns null if the host's certificates are not managed. Node thread only.
  static std::shared_ptr<Holder> of(runtime::Host& host) {
    return std::dynamic_pointer_cast<Holder>(host.transport().certificate_source());
  }
  Holder(const Holder&) = delete;
  Holder& operator=(const Holder&) = delete;
  ~Holder() override;

  Result<std::shared_ptr<const Certificates>> certificates() override {
    return certificates_->certificates();
  }
  bool revokes_connections() const override { return true; }

  const Folder& folder() const { return folder_; }
  std::shared_ptr<const HolderState> state() const;
  std::string problem() const;  // Why the last update failed; empty if it succeeded.

  // It is set before the node serves, and is null if there is none.
  std::shared_ptr<const SharedSecret> shared_secret() const { return shared_secret_; }
  void set_shared_secret(std::shared_ptr<const SharedSecret> secret) {
    shared_secret_ = std::move(secret);
  }

  // These block; see `Credentials`.
  Result<void> refresh(Duration timeout);
  Result<void> revoke(Duration timeout);
  // Asks each of these masters whether this identity is revoked, and stores it if so. Masters that
  // a recovery has left behind may form a quorum of their own, which would never tell them.
  void ask_if_revoked(const std::vector<Endpoint>& masters, Duration timeout_each,
                      const std::stop_token& stop = {});
  void reload();  // Takes over what a later enrollment has stored.

  void add_master(const Endpoint&);
  // Some peers may be masters. They are tried last, and not stored.
  void set_peers(std::vector<Endpoint>);
  // Watches at an agent's home master, so that the death of another costs no handshake.
  void set_home(const Endpoint&);
  // Sets a master's recorded address.
  void set_endpoint(const Endpoint&);
  // Remembers that this machine has an address which it advertises.
  void note_local_host(const std::string&);
  // Lets a master's certificate name its agent's new host at once, without a leader. It blocks.
  void certify_own_host(const std::string& host);
  void wake();  // Checks the certificate now.
  void set_agent(const std::string& agent);
  // Sets `HolderState::agent_hosts`, and renews the certificate soon.
  void request_hosts(const std::vector<std::string>&);
  // Gives a founder the trust and a certificate of the cluster's state.
  void finish_founding(const Response&);

 private:
  Holder(Folder, std::string key, HolderState);

  void run();
  Result<void> update(Channel&, Duration timeout, Duration wait, const std::stop_token&);
  Result<void> exchange(Channel&, const Request&, Time deadline, const std::stop_token&);
  void renew_alone();
  bool is_due();
  bool issue_alone();
  void change(const std::function<void(HolderState&)>& edit);
  Result<void> save();

  const Folder folder_;
  const std::string key_;
  const std::shared_ptr<SharedCertificates> certificates_ = std::make_shared<SharedCertificates>();
  Runtime runtime_;
  std::shared_ptr<const SharedSecret> shared_secret_;
  std::mutex file_mutex_;
  mutable std::mutex mutex_;  // Guards the next six, and is never held during IO.
  std::shared_ptr<const HolderState> state_;
  std::string problem_;
  std::optional<Endpoint> home_;
  std::vector<Endpoint> peers_;
  std::stop_source interruption_;
  bool is_stopping_ = false;
  std::atomic<bool> has_renewal_failed_ = false;
  std::condition_variable_any pause_;
  std::thread thread_;
};

}  // namespace cluster::pki
