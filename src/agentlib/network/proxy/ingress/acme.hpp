// Gets and renews the certificates of an ingress, on a thread of its own (ADR 0040).
//
// All ingresses share an account key, so each can answer every challenge without knowing the order.
// The one that first counts an attempt for a host runs lego, and stores the result for the others.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>

#include "agentlib/network/proxy/ingress/acme_plan.hpp"
#include "cluster/ingress.hpp"
#include "cluster/logger.hpp"

namespace cluster::proxy {

// Holds the values that ingresses share. Its calls block.
class AcmeStore {
 public:
  struct Entry {
    std::uint64_t revision = 0;
    WallTime set_at{};
  };
  using Entries = std::map<std::string, Entry>;

  virtual ~AcmeStore() = default;
  virtual Result<Entries> list() = 0;
  virtual Result<std::string> read(const std::string& name) = 0;
  // Fails with `conflict` unless the entry has `revision`; 0 means that it does not exist.
  virtual Result<void> write(const std::string& name, const std::string& value,
                             std::optional<std::uint64_t> revision) = 0;
  virtual Result<void> remove(const std::string& name) = 0;
  virtual void cancel() = 0;  // Makes present and future calls fail. Any thread may call it.
};

class Acme {
 public:
  // Keeps a file HOST.pem for each wanted host in `directory`, which must exist.
  Acme(AcmeOptions, std::string directory, std::unique_ptr<AcmeStore>, Logger);
  Acme(const Acme&) = delete;
  Acme& operator=(const Acme&) = delete;
  ~Acme();

  // Says which hosts need certificates, and which thumbprint HAProxy now answers challenges with.
  // The `absent` ones get stored certificates, but no orders.
  void want(std::set<std::string> hosts, std::string served_thumbprint,
            std::set<std::string> absent);
  std::string thumbprint() const;  // Empty until the account key is known.
  // True once after the files or the thumbprint have changed.
  bool take_change() { return has_changed_.exchange(false); }

 private:
  struct Cached {
    std::uint64_t revision = 0;
    std::string value{};
    std::optional<net::Validity> installed{};  // Set once it is a certificate with a file.
  };

  void run(const std::stop_token&);
  Result<void> reconcile(const std::stop_token&);
  Result<Cached*> fetch(const std::string& name);  // A missing entry has revision 0.
  Result<void> load_account();
  Result<AcmeHost> load_host(const std::string& name);
  Result<void> order(const AcmeHost&, const std::stop_token&);
  Result<void> store_issued();
  void remove_unwanted(const std::set<std::string>& hosts);

  const AcmeOptions options_;
  const std::string directory_;
  const std::string prefix_;  // Separates the entries of different CAs.
  const std::unique_ptr<AcmeStore> store_;
  const Logger logger_;
  AcmeStore::Entries entries_;
  std::map<std::string, Cached> cache_;
  std::map<std::string, std::string> issued_;  // The certificates that are not stored yet.
  bool has_written_ = false;                   // The next step can follow soon.
  std::atomic<bool> has_changed_{false};

  mutable std::mutex mutex_;  // Guards the following.
  std::condition_variable_any pause_;
  std::optional<std::set<std::string>> hosts_;
  std::set<std::string> absent_;
  std::string thumbprint_;
  std::string served_thumbprint_;
  std::jthread thread_;
};

}  // namespace cluster::proxy
