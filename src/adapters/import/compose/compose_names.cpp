// Confines the aliases of Docker Compose's services to their networks.
//
// The alias "db" on the network "back" becomes "db._back", and the network's members also join the
// segment "_back". An alias that all services may see stays a name in the whole project.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::importing::compose {
namespace {

std::string naming_segment(const std::string& network) {
  constexpr std::size_t label_size_max = 63;
  const bool is_label = network.size() < label_size_max && network.find('.') == network.npos &&
                        network == lower_case(job_name(network));
  return "_" + (is_label ? network : sha256_hex(network).substr(0, 12));
}

class AliasScopes {
 public:
  explicit AliasScopes(const Json& definitions) : definitions_(definitions) {}

  void add(const Json& service, JobSpec& job) {
    NetworkSettings& settings = job.stages.front().settings.network;
    if (settings.mode != NetworkMode::cluster) return;
    Networks all;
    std::map<std::string, Networks> declared;
    for (const auto& [network, use] : field_in(service, "networks").items()) {
      all.insert(network);
      for (const Json& alias : field_in(use, "aliases"))
        declared[lower_case(scalar_text(alias))].insert(network);
    }
    if (all.empty()) all.insert("default");
    for (const char* field : {"container_name", "hostname"})
      declared.erase(lower_case(scalar_text(field_in(service, field))));
    members_.emplace_back(&settings, all);
    const std::string own = lower_case(job.name);
    if (job.kind == JobKind::service) claims_[own].push_back({&settings, all, Source::service});
    for (const ServiceAlias& alias : settings.aliases) {
      if (alias.name == own) continue;
      const auto found = declared.find(alias.name);
      claims_[alias.name].push_back(found == declared.end()
                                        ? Claim{&settings, all, Source::container}
                                        : Claim{&settings, found->second, Source::network});
    }
  }

  void apply() {
    for (const auto& [name, claims] : claims_) {
      if (needs_scope(name, claims)) scope(name, claims);
    }
    for (const auto& [settings, networks] : members_) {
      for (const std::string& network : networks) {
        if (!with_names_.contains(network)) continue;
        if (settings->segments.empty()) settings->segments.emplace_back("default");
        settings->segments.push_back(naming_segment(network));
      }
    }
  }

 private:
  using Networks = std::set<std::string>;
  enum class Source : std::uint8_t { service, container, network };
  // A service has a name on these networks.
  struct Claim {
    NetworkSettings* settings;
    Networks networks;
    Source source;
  };

  bool needs_scope(const std::string& name, const std::vector<Claim>& claims) const {
    if (claims.size() == 1) {
      const Claim& only = claims.front();
      // Outsiders cannot connect to such a name, and it hides no external one from them.
      if (only.source == Source::service ||
          (only.source == Source::container && name.find('.') == name.npos))
        return false;
      // Other files of the project may have members, which would not join the segment.
      for (const std::string& network : only.networks) {
        const Json& definition = field_in(definitions_, network);
        if (is_external_object(definition) || definition.contains("name")) return false;
      }
    }
    for (const Claim& claim : claims) {
      for (const auto& [settings, networks] : members_) {
        if (std::ranges::find_first_of(networks, claim.networks) == networks.end()) return true;
      }
    }
    return false;
  }

  void scope(const std::string& name, const std::vector<Claim>& claims) {
    const auto service = std::ranges::find(claims, Source::service, &Claim::source);
    for (const Claim& claim : claims) {
      std::vector<ServiceAlias>& aliases = claim.settings->aliases;
      const auto plain = std::ranges::find(aliases, name, &ServiceAlias::name);
      const bool is_headless = plain != aliases.end() && plain->headless;
      const bool is_alias = claim.source != Source::service;
      if (is_alias && plain != aliases.end()) aliases.erase(plain);
      for (const std::string& network : claim.networks) {
        // A service keeps its name on its own networks.
        if (is_alias && service != claims.end() && service->networks.contains(network)) continue;
        aliases.push_back({.name = name + "." + naming_segment(network), .headless = is_headless});
        with_names_.insert(network);
      }
    }
  }

  const Json& definitions_;
  std::vector<std::pair<NetworkSettings*, Networks>> members_;
  std::map<std::string, std::vector<Claim>> claims_;  // By name.
  Networks with_names_;
};

}  // namespace

void scope_aliases(const Json& model, std::map<std::string, ImportedJob>& jobs) {
  AliasScopes scopes(field_in(model, "networks"));
  for (auto& [name, job] : jobs) scopes.add(field_in(field_in(model, "services"), name), job.job);
  scopes.apply();
}

}  // namespace cluster::importing::compose
