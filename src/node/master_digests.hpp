// Compares the masters' states with each other (registry/digests/digest_watch.hpp) and upgrades
// their format. Each master sends the formats that it can read with its digest. Once all members
// that keep the state can read a newer format, the leader raises it:
// docs/concepts/key-value-store.md, "Formats".
#pragma once

#include <string>

#include "cluster/log.hpp"
#include "master/replica/driver.hpp"
#include "registry/digests/digest_watch.hpp"
#include "registry/format_agreement.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

struct MasterDigestOptions {
  // 0: this master takes part in comparisons, but starts them only in a new cluster.
  Duration interval = std::chrono::seconds(60);
  std::string directory;  // Differences are written here.
  std::string version;    // The version of this program.
};

// Lives on the node thread. Log and registry must outlive it.
class MasterDigests {
 public:
  MasterDigests(runtime::Host&, Log&, registry::RegistryDriver&, MasterDigestOptions);
  MasterDigests(const MasterDigests&) = delete;
  MasterDigests& operator=(const MasterDigests&) = delete;
  ~MasterDigests();

  registry::DigestWatch& watch() { return watch_; }

 private:
  void on_note(Position at, const registry::DigestNote&);
  void raise_format();

  runtime::Host& host_;
  Log& log_;
  registry::RegistryDriver& registry_;
  const std::string version_;
  const Logger logger_;
  registry::FormatAgreement formats_;
  registry::DigestWatch watch_;
};

}  // namespace cluster::node
