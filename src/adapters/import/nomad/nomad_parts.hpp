// The parts of a Nomad job's conversion.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/import/formats.hpp"
#include "adapters/import/nomad/nomad_fields.hpp"

namespace cluster::importing::nomad {

struct Port {
  std::string label{};
  std::uint16_t fixed = 0;   // The machine's port; 0: any.
  std::uint16_t inside = 0;  // That the task listens on; 0: the same as outside.
};

struct TaskOptions {
  container::ContainerOptions options{};
  std::string place{};
  std::optional<std::size_t> container_index{};  // Unset: it is the main task.
};

// Settings that all tasks of a group share.
struct Group {
  std::string job{};
  std::string name{};
  std::string datacenter = "dc1";
  bool is_service = true;
  StageSpec& stage;
  Findings& findings;
  Texts meta{};
  std::vector<Port> ports{};
  bool is_private = false;                       // It has a network of its own.
  std::map<std::string, VolumeMount> volumes{};  // By name; they have no targets yet.
  Texts values{};                                // Names of secrets -> texts of templates.
  Texts services{};                              // Names of services -> labels of their ports.
  std::vector<TaskOptions> options{};
};

// A block is an object in JSON, and a list of objects in job files.
template <class F>
void each_block(const Json& value, const std::string& place, F f) {
  if (!value.is_array()) return value.is_null() ? void() : f(value, place);
  for (std::size_t i = 0; i < value.size(); ++i) f(value[i], pointer(place, i));
}
template <const FieldTable& table, class F>
void blocks(FieldReader<table>& in, typename FieldReader<table>::Name name, F f) {
  if (const Json* value = in.take(name)) each_block(*value, in.place_of(name.view()), std::move(f));
}

// Reads the fields of a block whose names the user has chosen, such as "env".
Texts read_map(const Json& value, const std::string& place, Findings&);
template <const FieldTable& table>
Texts read_map(FieldReader<table>& in, typename FieldReader<table>::Name name) {
  Texts all;
  blocks(in, name, [&](const Json& block, const std::string& place) {
    all.merge(read_map(block, place, in.findings()));
  });
  return all;
}

template <const FieldTable& table>
Duration read_duration(FieldReader<table>& in, typename FieldReader<table>::Name name,
                       Duration otherwise) {
  const Json* value = in.take(name);
  if (value == nullptr || *value == "") return otherwise;
  auto read = go_duration(*value);
  if (read) return *read;
  in.refuse(name.view(), read.error().context);
  return otherwise;
}

// nomad_network.cpp. Reads the networks of the group and of its tasks, and gives the stage ports.
void read_networks(FieldReader<group_fields>&, Group&);
// Notes the name of a "service", and appends its health checks.
void read_services(const Json& service, const std::string& place, Group&,
                   std::vector<HealthCheck>&);

// nomad_runtime.cpp. Replaces "${NOMAD_...}" and "$NOMAD_...", which Nomad or its environment would
// replace, by values or by references to variables that agents know. `is_script`: other variables
// are those of a shell.
std::string with_values(const std::string& text, const std::string& place, const Group&,
                        const std::string& task, bool is_script = false);

// nomad_placement.cpp
void read_constraint(const Json&, const std::string& place, bool is_wish, Findings&,
                     std::vector<PlacementRule>&);
void read_spread(const Json&, const std::string& place, Findings&, std::vector<PlacementRule>&);

template <const FieldTable& table>
void read_placement(FieldReader<table>& in, std::vector<PlacementRule>& rules) {
  blocks(in, "constraint", [&](const Json& one, const std::string& at) {
    read_constraint(one, at, false, in.findings(), rules);
  });
  blocks(in, "affinity", [&](const Json& one, const std::string& at) {
    read_constraint(one, at, true, in.findings(), rules);
  });
}

// nomad_template.cpp. Replaces {{ env "NAME" }}. Returns the first function that is not known, or
// "".
std::string render_template(std::string& text, const std::string& place, const Group&,
                            const std::string& task);
// Reads the lines NAME=value of a template for variables.
void read_template_variables(const std::string& text, const std::string& place, const Group&,
                             Texts& environment);

// template_translator.cpp. Translates a template that needs instances of services, or variables
// that only the agent knows, to Mustache. None: it needs neither, or has other functions.
std::optional<std::string> translate_template(const std::string& text, const Group&,
                                              const std::string& task);

// nomad_discovery.cpp. Renders a template for variables, in which each service has one instance:
// its DNS name, which outlasts the real ones. Returns `text` if that has other functions.
std::string with_service_references(const std::string& text, const Group&, const std::string& task);
// Gives the job the names of the group's services.
void name_services(const Group&, ImportedJob&);
// Lets templates name jobs and ports instead of Nomad's services. Call it after the last file.
void resolve_template_services(Imported&);

// nomad_options.cpp
container::ContainerOptions read_options(FieldReader<config_fields>&);
void apply_task_options(Group&);  // Call it after all tasks have been read.

// nomad_task.cpp. Appends a task to the group's stage. The main one is its command.
void read_task(const Json&, const std::string& place, bool is_main, Group&);

}  // namespace cluster::importing::nomad
