// Tests which settings need the right `host`, and how the other tasks are confined.
#include "api/model/host_privileges.hpp"

#include <set>
#include <sstream>

#include "api/wire/spec_codec.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/migration/requests/installation.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
#include "tests/catch.hpp"

namespace cluster {
namespace {

using SettingRow = std::pair<std::string, std::string>;

// Each row has a setting, and a value of it that reaches the machine.
const std::vector<SettingRow> privileged_examples = {
    {"image", R"("image":"oci:/srv/a:1")"},
    {"image", R"("image":"docker-archive:/a.tar")"},
    {"image", R"("image":"oci-archive:/a.tar")"},
    {"user", R"("user":"www")"},
    {"add_capabilities", R"("add_capabilities":["CHOWN"])"},
    {"add_capabilities", R"("image":"a","add_capabilities":["ALL"])"},
    {"add_capabilities", R"("image":"a","add_capabilities":["NET_ADMIN"])"},
    {"add_capabilities", R"("image":"a","add_capabilities":["NET_RAW"])"},
    {"add_capabilities", R"("image":"a","add_capabilities":["SYS_ADMIN"])"},
    {"new_privileges", R"("new_privileges":true)"},
    {"seccomp", R"("image":"a","seccomp":"none")"},
    {"limits.hard", R"("limits":{"rtprio":{"soft":1,"hard":1}})"},
    {"devices", R"("devices":["/dev/kvm"])"},
    {"network.mode", R"("network":{"mode":"cni","name":"lan"})"},
    {"volumes.kind", R"("volumes":["/srv:/srv"])"},
    {"volumes.source", R"("volumes":[{"source":"/etc","target":"/e","map_ids":true}])"},
    {"volumes.csi.id", R"("volumes":[{"kind":"persistent","csi":{"id":"v"}}])"},
    {"volumes.csi.snapshot", R"("volumes":[{"kind":"persistent","csi":{"snapshot":"s"}}])"},
    {"volumes.csi.parameters",
     R"("volumes":[{"kind":"persistent","csi":{"parameters":{"a":"b"}}}])"},
    {"volumes.csi.mount_options",
     R"("volumes":[{"kind":"persistent","csi":{"mount_options":["dev"]}}])"},
    {"downloads.url", R"("downloads":[{"url":"/srv/a"}])"},
    {"downloads.url", R"("downloads":[{"url":"file:///srv/a"}])"},
    {"containers.image", R"("containers":[{"image":"oci:/a"}])"},
    {"containers.user", R"("containers":[{"user":"0"}])"},
    {"containers.add_capabilities", R"("containers":[{"add_capabilities":["KILL"]}])"},
    {"containers.new_privileges", R"("containers":[{"new_privileges":true}])"},
    {"containers.seccomp", R"("containers":[{"seccomp":"none"}])"},
    {"host_users", R"("image":"a","host_users":true)"},
    {"groups", R"("groups":["disk"])"},
    {"volume_group", R"("volume_group":"42")"},
    {"sysctls", R"("sysctls":{"net.netfilter.nf_conntrack_max":"1"})"},
};

// No value of these settings lets a confined task reach the machine. Each row begins with a prefix.
const std::vector<SettingRow> contained_settings = {
    {"",
     "image_entrypoint directory hostname isolate read_only drop_capabilities processes_max "
     "cpuset time_max is_executor executor stop_delay stop_signal unreachable_max role class "
     "priority gang ordered outputs when run_if array inputs running_max keep_going retry_on "
     "ends_with_rank_0 reserved file_owner "
     "retry_delay retry_delay_max stage_time_max standard_input allow_from project cpu_burst "
     "colocate builtin at_most_once colocate_resources init own_system_files hostname_suffix "
     "domainname cpus_max image_volumes keep_files restart_when restart_limit await_reader "
     "mem_burst mem_max confined identity identity_rights identity_lifetime"},
    {"submitter.", "name groups is_master rights project_rights"},  // The leader overwrites these.
    {"limits.", "soft"},
    {"network.",
     "name dns hosts names near search route_unready segments internal dns_options links "
     "mac_address"},
    {"network.ports.", "name port protocol service_port host_port"},
    {"network.aliases.", "name headless"},
    {"network.aliases.ports.", "port target protocol name"},
    {"network.publish.", "address port target protocol"},
    {"volumes.",
     "target read_only size_max shared map_ids create sub_path mode owner containers keep "
     "per_instance no_exec initial_files must_exist"},
    {"volumes.backup.", "every keep to credentials_secret disabled"},
    {"volumes.csi.", "driver file_system"},
    {"downloads.", "path sha256 extract keep_archive executable cache"},
    {"checks.",
     "kind purpose command port port_index path delay grace interval timeout failures_max "
     "start_interval"},
    {"restart.", "restarts_max on_success delay delay_max run_min final_codes"},
    {"secrets.", "name variable file mode containers"},
    {"templates.", "path text source on_change containers"},
    {"containers.",
     "name kind command image_entrypoint environment directory essential ignore_exit "
     "own_privileges read_only drop_capabilities own_environment run_min final_codes time_max"},
    {"containers.checks.",
     "kind purpose command port port_index path delay grace interval timeout failures_max "
     "start_interval"},
    {"placement.", "attribute rule value weight"},
    {"files_from.", "task agent path"},
    {"uploads.", "source path digest"},
    {"results_from.", "stage variable wrap"},
    {"image_check.", "enabled purpose grace interval timeout failures_max start_interval"},
};

void collect_setting_paths(const Shape& shape, const std::string& path, std::set<std::string>& to) {
  if (shape.item != nullptr) return collect_setting_paths(*shape.item, path, to);
  if (shape.members.empty()) to.insert(path);
  for (const ShapeMember& member : shape.members)
    collect_setting_paths(*member.shape,
                          (path.empty() ? "" : path + ".") + std::string(member.key()), to);
}

TaskSettings confined_settings(const std::string& members) {
  ReadSettings read = read_settings("{" + members + "}");
  REQUIRE(read.problem == "");
  confine_framework_task(read.settings, {});
  return read.settings;
}

}  // namespace

TEST_CASE("every task setting is classified", "[operator][host]") {
  std::set<std::string> all, classified;
  collect_setting_paths(shape_of<TaskSettings>(), "", all);
  for (const auto& [path, example] : privileged_examples) classified.insert(path);
  for (const auto& [prefix, names] : contained_settings) {
    std::istringstream words(names);
    for (std::string name; words >> name;) classified.insert(prefix + name);
  }

  for (const std::string& path : all) {
    INFO("Decide in src/api/model/host_privileges.cpp whether " << path
                                                                << " needs the right host.");
    CHECK(classified.erase(path) == 1);
  }
  CHECK(classified == std::set<std::string>());
}

TEST_CASE("settings that reach the machine are host privileges", "[operator][host]") {
  for (const auto& [path, example] : privileged_examples) {
    INFO(example);
    const auto found = host_privileges_of(confined_settings(example));
    REQUIRE(found.size() == 1);
    CHECK_THAT(found[0], Catch::StartsWith(path.substr(0, path.find('.'))));
  }
  TaskSettings settings = confined_settings("");
  SECTION("the host network") { settings.network.mode = NetworkMode::host; }
  SECTION("no confinement") { settings.confined = false; }
  SECTION("a setting of a newer version") { settings.newer["host_pid"] = "true"; }
  CHECK(host_privileges_of(settings).size() == 1);
}

TEST_CASE("what stays inside an image needs no right", "[operator][host]") {
  const TaskSettings settings = confined_settings(GENERATE(
      "", R"("image":"a","user":"1000","groups":["disk"],"volume_group":"42")",
      R"("image":"a","new_privileges":true,"add_capabilities":["CHOWN","SYS_NICE"])",
      R"("image":"a","containers":[{"user":"0"}])", R"("containers":[{"image":"a","user":"0"}])",
      R"("sysctls":{"net.core.somaxconn":"9"},"downloads":[{"url":"https://example.org/a"}])",
      R"("volumes":["data:/d",{"source":"/etc/localtime","target":"/t","map_ids":true}])"));

  CHECK(host_privileges_of(settings).empty());
  CHECK(registry::needs_of(settings, {}).empty());
}

TEST_CASE("confinement opens a port of the machine only if the job names one", "[operator][host]") {
  JobSpec job{.stages = {{.name = "closed"}, {.name = "open"}}};
  job.stages[0].settings.network.ports = {{.name = "http"}};
  job.stages[1].settings.network.ports = {{.name = "http", .host_port = 31080}};

  confine_job(job);

  CHECK(job.stages[0].settings.network.mode == NetworkMode::cluster);
  CHECK(job.stages[1].settings.network.mode == NetworkMode::bridge);
}

TEST_CASE("confinement replaces only the default network, and keeps ports", "[operator][host]") {
  JobSpec job{.stages = {{.name = "plain"},
                         {.name = "server", .resources = *Resources::parse("ports:[31000-31001]")},
                         {.name = "explicit"}},
              .host_network_stages = {"explicit"}};

  confine_job(job);

  CHECK(job.stages[0].settings ==
        TaskSettings{.network = {.mode = NetworkMode::cluster}, .confined = true});
  CHECK(job.stages[1].settings.network ==
        NetworkSettings{.mode = NetworkMode::bridge, .ports = {{}, {}}});
  CHECK(job.stages[2].settings == TaskSettings());
}

TEST_CASE("a project that migrates into an enforcing cluster is confined", "[operator][host]") {
  const JobSpec job{
      .id = JobId("shop~a"),
      .name = "shop~a",
      .stages = {{.name = "main",
                  .settings = {.network = {.mode = NetworkMode::cluster}, .project = "shop"}}}};
  ScheduleRecord schedule{.name = job.name};
  append_base64(wire::encode(job).view(), schedule.job);
  wire::ProjectContents contents;
  contents.project = to_json(ProjectRecord{.name = "shop", .role = "*"});
  contents.schedules = {to_json(schedule)};
  ClusterState state;
  state.apply(state.applied().plus(1), RaiseFormat{.format = registry::format_of_safe_defaults});
  const bool is_shared = GENERATE(false, true);
  if (is_shared)
    state.apply(state.applied().plus(1), SetGrant{{.principal = "root", .rights = {"admin"}}});

  const auto arrived = operators::arriving_workloads(state, "shop", contents);

  REQUIRE(arrived);
  CHECK(has_confined_stage(registry::scheduled_job_of(*arrived->all.at(0).schedule)) == is_shared);
}

}  // namespace cluster
