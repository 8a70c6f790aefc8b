// Several applications in one project, from several checkouts.
#include <set>

#include "api/model/colocation.hpp"
#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

struct SharedProject {
  using Jobs = std::set<std::string>;
  EmbeddedCluster cluster;
  Client client = cluster.connect().with_project("shop");

  // Schedules are deployed at once.
  static ApplicationSpec files(const std::string& directory, const Jobs& jobs,
                               const std::string& more = "") {
    ApplicationSpec spec{.origin = directory, .directory = directory};
    for (const std::string& name : jobs) {
      JobSpec job = value_of(JobSpec::parse("shell = 'true'\n" + more));
      job.name = name;
      job.schedule.times = "0 0 29 2 *";
      spec.jobs.push_back({.spec = job});
    }
    return spec;
  }

  // Returns the warnings and the error.
  std::string deploy(const ApplicationSpec& spec, const ApplicationOptions& options = {}) const {
    std::string text;
    for (auto events = client.application_api().deploy(spec, options);;) {
      const auto event = events.next().get();
      if (!event) return text + event.error().context;
      if (!*event) return text;
      if ((*event)->kind == ApplicationEventKind::warning) text += (*event)->text;
    }
  }

  Jobs deployed() const {
    Jobs names;
    for (const auto& one : value_of(client.schedule_api().list()))
      names.emplace(unqualified_name(one.name));
    return names;
  }
};

TEST_CASE_METHOD(SharedProject, "an application removes only its own jobs",
                 "[client][applications]") {
  CHECK(deploy(files("/ann/k8s", {"a", "b"}), {.name = "k8s"}).empty());
  CHECK(deploy(files("/wiki/k8s", {"c"}), {.remove_orphans = true}).empty());
  CHECK(deploy(files("/mail/k8s", {"a", "e"})).starts_with("job a belongs to application k8s"));
  CHECK(deployed() == Jobs{"a", "b", "c"});

  CHECK(deploy(files("/bob/k8s", {"a"}), {.remove_orphans = true}).empty());
  CHECK(deployed() == Jobs{"a", "c"});

  CHECK(deploy(files("/bob/copy", {"c"})).empty());
  CHECK(deploy(files("/bob/copy", {"c", "d"})).empty());
  CHECK(deploy(files("/wiki/k8s", {"c"}), {.remove = true}).empty());
  CHECK(deployed() == Jobs{"a"});
}

TEST_CASE_METHOD(SharedProject, "an application gets another's parts only on request",
                 "[client][applications]") {
  ApplicationSpec store = files("/store", {"a"}, "volumes = ['data:data']");
  store.secrets["key"] = Bytes("x");
  CHECK(deploy(store, {.name = "store"}).empty());
  ApplicationSpec wiki = files("/wiki", {"b"});
  wiki.secrets["key"] = Bytes("longer");

  CHECK(deploy(wiki).starts_with("secret key belongs to application store"));
  CHECK(
      deploy(files("/wiki", {"b"}, "volumes = ['data:data']")).starts_with("volume data belongs"));
  CHECK(deploy(files("/wiki", {"a"})).starts_with("job a belongs"));
  CHECK(deploy(files("/wiki", {"a"}), {.remove = true}).starts_with("job a belongs"));
  CHECK(deploy(store, {.name = "staging"}).starts_with("job a belongs"));
  CHECK(deployed() == Jobs{"a"});
  CHECK(value_of(client.secret_api().list()).front().size == 1);

  CHECK(deploy(wiki, {.adopt = true}).empty());
  CHECK(deploy(store).empty());
  CHECK(deploy(wiki).empty());
  CHECK(deploy(files("/wiki", {"a", "b"}), {.adopt = true}).empty());
  CHECK(deploy(store).starts_with("job a belongs to application wiki"));
}

TEST_CASE_METHOD(SharedProject, "a conflict about the volume of a directory names the directory",
                 "[client][applications]") {
  const std::string mount = "volumes = ['" + volume_named_after("./data") + ":data']";
  CHECK(deploy(files("/store", {"a"}, mount), {.name = "store"}).empty());
  value_of(
      client.project_api().change("shop", {.notes = {{"application.mount../data", "volume"}}}));

  CHECK_THAT(deploy(files("/wiki", {"b"}, mount)), Catch::Contains("mounted directory ./data"));
}

TEST_CASE_METHOD(SharedProject, "an application from before its project was shared keeps its parts",
                 "[client][applications]") {
  ApplicationSpec store = files("/store", {"a"});
  store.jobs.push_back({.spec = value_of(JobSpec::parse(R"(
      name = "db"
      kind = "service"
      shell = "exec sleep 600"
      volumes = ["data:data"]
      deployment = { healthy_for = "1ms" })"))});
  CHECK(deploy(store).empty());

  CHECK(deploy(files("/wiki", {"b"}), {.remove_orphans = true, .name = "wiki"}).empty());
  CHECK(deploy(files("/wiki", {"a"})).starts_with("job a of project shop"));
  CHECK(deploy(files("/wiki", {"b"}, "volumes = ['data:data']")).starts_with("volume data of"));
  CHECK(deployed() == Jobs{"a", "b"});

  store.jobs.erase(store.jobs.begin());
  store.origin = store.directory = "/bob/store";
  CHECK(deploy(store).starts_with("still runs"));
  CHECK(deploy(store, {.remove_orphans = true}).empty());
  CHECK(deployed() == Jobs{"b"});
}

}  // namespace
}  // namespace cluster::test
