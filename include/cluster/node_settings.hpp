// The settings of a node by name: the options of `cluster master`, `agent`, `create` and `join`,
// and the lines of node.conf. Link `cluster::node`.
//
//   auto settings = NodeSettings::load("data").value();
//   settings.change({"advertise=10.0.0.1", "offer-timeout=5m"}).value();
//   auto options = settings.configure({.directory = "data"}).value().options().value();
//   options.enrollment.create = true;
//   auto node = Node::open(runtime, options);
//
// Wrong values fail with `invalid_argument`, and the error names the setting as "--NAME".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/gateway.hpp"
#include "cluster/logger.hpp"
#include "cluster/node.hpp"

namespace cluster {

// A `machine` has certificates of the cluster's own CA, as after `cluster create` or `join`. The
// other kinds are the commands of their names.
enum class NodeKind { machine, master, agent, ingress };

// Describes one setting of one kind of node.
struct NodeSetting {
  enum class Type { flag, text, list, number, size, duration };
  enum class Part { node, master, agent, ingress };

  std::string name{};  // "offer-timeout"
  Type type = Type::text;
  Part part = Part::node;  // Without this part, a machine stores the setting and ignores it.
  std::string help{};
  std::string heading{};               // Groups settings in a help text.
  std::string default_value{};         // Empty: there is none, or `help` describes it.
  bool shows_default = false;          // False: a help text need not add `default_value`.
  std::vector<std::string> choices{};  // Empty: any value of the type.
  // Says why this kind of node lacks the setting. Empty: it has it.
  std::string why_missing{};
};

struct NodePlace {
  std::string directory{};
  bool is_master = true;  // Machines only: see `Credentials::identity`.
  // See `Credentials::masters`. A machine finds its own address by the route to them, and an agent
  // uses them unless it has the setting `masters`.
  std::vector<Endpoint> masters{};
  bool is_insecure = false;  // Without TLS, an agent listens only on loopback by default.
  bool is_dry_run = false;   // See `OfferOptions` in cluster/node_setup.hpp.
};

// Holds what the settings ask for.
struct ConfiguredNode {
  NodeOptions node{};  // Without gateways.
  std::optional<GatewayOptions> http{};
  std::optional<GatewayOptions> agent_http{};
  std::optional<Endpoint> dns{};        // For `DnsServer::start`.
  LogLevel log_level = LogLevel::info;  // For the runtime.
  std::vector<std::string> warnings{};  // For the operator.
  // The TCP addresses at which the node listens, by the settings that change them.
  std::map<std::string, Endpoint> listeners{};

  // Returns `node` with its gateways, whose HTTPS uses these certificates, by default those of the
  // runtime. It opens nothing. Only this method needs `cluster::gateway`.
  Result<NodeOptions> options(const Tls& certificates = {}) const;
  // Finds options with which the node would not work on this machine, without opening it.
  Result<void> check() const;
  // Tries the `listeners` and the ingress. `own_ports` are in use by the node that this one will
  // replace.
  Result<void> check_ports(const std::set<std::uint16_t>& own_ports = {}) const;
};

class NodeSettings {
 public:
  using Values = std::map<std::string, std::vector<std::string>>;

  explicit NodeSettings(NodeKind kind = NodeKind::machine) : kind_(kind) {}

  // Returns all settings, also those that this kind lacks.
  static std::vector<NodeSetting> list(NodeKind kind = NodeKind::machine);

  // Reads lines of the form "--NAME=VALUE". Wrong names and values fail only in `validate` and
  // `configure`, so that `change` can repair them.
  static Result<NodeSettings> parse(std::string_view text, NodeKind kind = NodeKind::machine);
  std::string to_string() const;  // The format of `parse`, with secrets.
  // Reads DIRECTORY/node.conf. Without that file, all settings have their defaults.
  static Result<NodeSettings> load(const std::string& directory, NodeKind kind = NodeKind::machine);
  // Replaces the file atomically and durably. If it has a secret, only its owner can read it.
  Result<void> save(const std::string& directory, const std::string& file = "node.conf") const;

  // Applies all of these or none. "NAME=VALUE" replaces a setting's values, and is repeated for a
  // list; "NAME=" restores the default. Paths become absolute, and "--" may precede a name.
  Result<void> change(const std::vector<std::string>& assignments);
  // Adds a value as it is, as from a command line. It is checked like those of `parse`.
  void add(const std::string& name, const std::string& value);

  const Values& values() const { return values_; }  // The settings that are set.
  Values shown_values() const;                      // The same for people, without secrets.

  Result<void> validate() const;  // Checks names, types and limits.
  // Also checks that the values fit together, and reads the files of secrets.
  Result<ConfiguredNode> configure(const NodePlace& place) const;

  friend bool operator==(const NodeSettings&, const NodeSettings&) = default;

 private:
  NodeKind kind_;
  Values values_;
};

}  // namespace cluster
