#include "tests/features/lean_node.hpp"

namespace cluster::test {

namespace {

void check_names(const std::string& feature, const Error& error) {
  INFO(feature << ": " << error.message());
  CHECK(error.code == Errc::unsupported);
  REQUIRE(error.reason.name == "library_missing");
  CHECK(error.reason.values.at("library") == "cluster::node_" + feature);
  CHECK(error.context.find("cluster::node_" + feature) != std::string::npos);
}

bool doctor_names(const Client& client, const std::string& library) {
  for (const Finding& finding : value_of(client.monitoring_api().diagnose())) {
    for (const std::string& step : finding.todo) {
      if (step.find(library) != std::string::npos) return true;
    }
  }
  return false;
}

}  // namespace

TEST_CASE("a request for a missing feature fails and names its library", "[features]") {
  LeanNode lean;
  const Client client = lean.open({});
  const auto submit = [&](const std::string& setting) {
    return error_of(client.job_api().submit(spec_of("name = 'job'\nshell = 'true'\n" + setting)));
  };

  check_names("services", error_of(client.service_api().list()));
  check_names("services", error_of(client.service_api().deploy(spec_of(web_service))));
  check_names("schedules", error_of(client.schedule_api().list()));
  check_names("schedules", error_of(client.schedule_api().set(spec_of(nightly_report))));
  check_names("images", submit("image = 'oci:/nowhere'"));
  check_names("backups", error_of(client.backup_api().set_schedule(lean.folder + "/backups")));
  check_names("volumes", submit("volumes = ['data:data']"));
  check_names("volumes", error_of(client.volume_api().protection()));
  check_names("network", submit("network = { mode = 'cluster' }"));
  check_names("ca", error_of(client.authority_api().create_join_token()));
  check_names("pools", error_of(client.pool_api().list()));
  check_names("teams", error_of(client.project_api().create("shop")));
  check_names("migration", error_of(client.migration_api().list()));
  CHECK(value_of(client.job_api().list()).empty());
  CHECK_FALSE(doctor_names(client, "cluster::node_"));
}

TEST_CASE("an option for a missing feature is refused, not ignored", "[features]") {
  LeanNode lean;
  std::string feature = "network";
  SECTION("ingress") { lean.options.ingress.emplace(); }
  SECTION("service addresses") { lean.options.service_addresses = "127.64.0.0/16"; }
  SECTION("providers") {
    feature = "pools";
    lean.options.machine_providers = [](const std::string&) { return nullptr; };
  }
  SECTION("enrollment") {
    feature = "ca";
    lean.options.enrollment.create = true;
  }
  SECTION("a directory whose cluster manages its certificates") {
    feature = "ca";
    lean.options.enrollment.create = true;
    lean.options.agent.reset();
    lean.open({NodeFeature::ca()});
    lean.options.enrollment = {};
  }

  const auto opened = lean.try_open({NodeFeature::services()});

  REQUIRE_FALSE(opened.has_value());
  check_names(feature, opened.error());
}

TEST_CASE(
    "the core keeps the tasks and data of a complete node's directory, and says what it lacks",
    "[features]") {
  LeanNode lean;
  const std::string mount = "volumes = ['data:data']\n";
  Client client = lean.open(NodeFeature::all());
  deploy_web(client);
  value_of(client.schedule_api().set(spec_of(nightly_report)));
  run_job(client, mount + "shell = 'echo -n kept | tee data/file > $CLUSTER_RESULT'");

  client = lean.open({});
  CHECK(run_job(client, "shell = 'echo -n core > $CLUSTER_RESULT'") == "core");
  CHECK(value_of(client.master_api().list()).at(0).needed_features ==
        std::vector<std::string>{"services", "schedules"});
  CHECK(value_of(client.service_api().list_instances()).size() ==
        1);  // Agents get their rules and routes like this.
  check_names("services", error_of(client.job_api().spec("web.1")));
  check_names("services", error_of(client.job_api().stop("web.1")));
  check_names("schedules", error_of(client.job_api().spec("report")));
  CHECK(doctor_names(client, "cluster::node_services, cluster::node_schedules"));

  client = lean.open(NodeFeature::all());
  CHECK(run_job(client, mount + "shell = 'cat data/file > $CLUSTER_RESULT'") == "kept");
  CHECK(result_of(client, client.schedule_api().run("report")) == "sent");
  CHECK(value_of(client.job_api().get("web.1")).counts.launches == 1);
  CHECK_FALSE(doctor_names(client, "cluster::node_"));
}

TEST_CASE("the core completes a drain, unless unmanaged services may have volumes to move",
          "[features]") {
  LeanNode lean;
  const bool has_service = GENERATE(false, true);
  if (has_service) deploy_web(lean.open({NodeFeature::services()}), "instances = 0");
  const Client client = lean.open({});
  run_job(client, "shell = 'echo -n registered > $CLUSTER_RESULT'");
  const std::string agent = value_of(client.agent_api().list()).at(0).id.value();

  if (has_service) {
    check_names("services", error_of(client.agent_api().drain(agent)));
    check_names("services", error_of(client.agent_api().drain_status(agent)));
  } else {
    value_of(client.agent_api().drain(agent));
    CHECK(value_of(client.agent_api().wait_until_drained(agent)).is_complete);
  }
}

TEST_CASE("a volume's move from or to an agent without volumes is refused before it copies",
          "[features]") {
  const bool is_source_lean = GENERATE(false, true);
  LeanNode master;
  master.options.agent.reset();
  const Client client = master.open({NodeFeature::volumes()});
  const auto join = [&](LeanNode& agent, bool is_lean) {
    agent.options.is_member = false;
    agent.options.agent.value().masters = {master.options.listen};
    agent.open({is_lean ? NodeFeature::services() : NodeFeature::volumes()});
    return agent.node.value().status().agent.value().id.value();
  };
  LeanNode source;
  join(source, is_source_lean);
  deploy_web(client, "ordered = true\nvolumes = ['data:data']");
  LeanNode target;
  const std::string to = join(target, !is_source_lean);

  const Error error = error_of(
      client.volume_api().wait(value_of(client.volume_api().move("web.0.data", {.to = to}))));

  INFO(error.context);
  CHECK(error.context.find(is_source_lean ? "cannot send" : "does not suit") != std::string::npos);
  CHECK(error.context.find("cluster::node_volumes") != std::string::npos);
}

TEST_CASE("a task names the library that the only agent in service lacks", "[features]") {
  LeanNode master;
  const Client client = master.open({NodeFeature::images()});
  run_job(client, "shell = 'echo -n registered > $CLUSTER_RESULT'");
  value_of(client.agent_api().deactivate(value_of(client.agent_api().list()).at(0).id.value()));
  LeanNode agent;
  agent.options.is_member = false;
  agent.options.agent.value().masters = {master.options.listen};
  agent.open({});

  const auto job = value_of(
      client.job_api().submit(spec_of("name = 'boxed'\nshell = 'true'\nimage = 'oci:/nowhere'")));

  const std::string why = value_of(client.task_api().list({.job = job.id})).at(0).why;
  INFO(why);
  CHECK(why.find("cluster::node_images") != std::string::npos);
}

}  // namespace cluster::test
