// Tests secrets in the masters' state, and the other fields that it stores since format 8.
#include "tests/unit/registry/world.hpp"

#include "master/state/task_secrets.hpp"

using namespace cluster;
using namespace cluster::test;
using Catch::Contains;

namespace {

SetSecret secret(const char* name, const char* value) {
  return {.secret = {.name = name,
                     .value = {.key = "k1", .data = Bytes(value)},
                     .size = 3,
                     .set_at = wall(5),
                     .set_by = "alice"}};
}

}  // namespace

TEST_CASE("a secret is stored, replaced and removed", "[registry][secrets]") {
  World world;
  CHECK(world.kinds(secret("web/key", "one")) == Kinds{Kind::secret_changed});
  CHECK(world.state.secrets().at("web/key").revision == world.at.value());
  world.apply(secret("web/key", "two"));
  CHECK(world.state.secrets().size() == 1);
  CHECK(world.state.secrets().at("web/key").value.data == Bytes("two"));
  CHECK(world.kinds(RemoveSecret{"web/key"}) == Kinds{Kind::secret_changed});
  CHECK_THAT(world.refusal(RemoveSecret{"web/key"}), Contains("no such secret"));
}

TEST_CASE("secrets are limited in name, size and number", "[registry][secrets][limits]") {
  World world(RegistryLimits{.secrets_max = 1});
  for (const char* name : {"", "/", "a//b", "/a", "a/", "a/..", "a b"}) {
    CAPTURE(name);
    CHECK_THAT(world.refusal(secret(name, "x")), Contains("as in web/db-password"));
  }
  SetSecret large = secret("a", "");
  large.secret.value.data = Bytes(std::string(70'000, 'x'));
  CHECK_THAT(world.refusal(large), Contains("at most 65536 bytes"));
  world.apply(secret("a", "x"));
  world.apply(secret("a", "y"));
  CHECK_THAT(world.refusal(secret("b", "x")), Contains("1 secrets already"));
}

TEST_CASE("a secret gets another key only if its value is still the same", "[registry][secrets]") {
  World world;
  world.apply(secret("a", "old"));
  SetSecret resealed = secret("a", "resealed");
  resealed.secret.revision = world.state.secrets().at("a").revision;
  resealed.secret.value.key = "k2";
  resealed.secret.set_by = "somebody else";
  resealed.is_resealed = true;
  world.apply(resealed);
  const SecretRecord now = world.state.secrets().at("a");
  CHECK(now.value == resealed.secret.value);
  CHECK(now.set_by == "alice");

  world.apply(secret("a", "new"));
  CHECK_THAT(world.refusal(resealed), Contains("changed meanwhile"));
  world.apply(RemoveSecret{"a"});
  CHECK_THAT(world.refusal(resealed), Contains("changed meanwhile"));
}

TEST_CASE("a task's missing secret is named, with the way to store it", "[registry][secrets]") {
  World world;
  TaskSettings settings;
  CHECK(registry::missing_secret(world.state, settings).empty());
  settings.secrets = {{.name = "a", .variable = "A"}, {.name = "b", .file = "/b"}};
  world.apply(secret("a", "x"));
  CHECK_THAT(registry::missing_secret(world.state, settings), Contains("cluster secrets set b"));
  world.apply(secret("b", "x"));
  CHECK(registry::missing_secret(world.state, settings).empty());
}

TEST_CASE("masters ignore the fields of format 8 until all of them know it", "[registry][format]") {
  AgentRecord agent = agent_record("a1");
  agent.attributes = {{"rack", "a7"}};
  FrameworkRecord framework = framework_record("f");
  framework.info = Bytes("info");
  EndTask end = end_of(key("f", "t"), TaskState::finished);
  end.status.data = Bytes("result");
  const bool is_raised = GENERATE(false, true);

  World world;
  if (is_raised) world.apply(RaiseFormat{.format = 8});
  world.apply(RegisterAgent{agent});
  world.apply(RegisterFramework{framework});
  world.apply(launch(key("f", "t"), "a1"));
  world.apply(end);
  // A master of an earlier version does not see these fields at all.
  World earlier;
  if (is_raised) earlier.apply(RaiseFormat{.format = 8});
  earlier.apply(RegisterAgent{agent_record("a1")});
  earlier.apply(RegisterFramework{framework_record("f")});
  earlier.apply(launch(key("f", "t"), "a1"));
  earlier.apply(end_of(key("f", "t"), TaskState::finished));

  CHECK((world.state.digest() == earlier.state.digest()) == !is_raised);
  CHECK(world.state.find(AgentId("a1"))->attributes.size() == (is_raised ? 1 : 0));
  CHECK(world.state.find(FrameworkId("f"))->info.empty() == !is_raised);
  CHECK(world.state.find(key("f", "t"))->status.data.empty() == !is_raised);
  world.apply(AcknowledgeTask{key("f", "t")});
  CHECK(world.state.history()[0].status.data.empty());
}

TEST_CASE("a task that was evicted uses up no attempt of its job", "[registry][jobs]") {
  const bool is_raised = GENERATE(false, true);
  World world;
  if (is_raised) world.apply(RaiseFormat{.format = 8});
  world.apply(SubmitJob{job_spec("j", {stage("s", 1, 2)}), wall(2)});
  EndTask evicted = end_of(world.launch_piece(0, 0), TaskState::failed);
  evicted.status.reason = "evicted";
  world.apply(evicted);
  CHECK(world.piece(0, 0).failures == (is_raised ? 0 : 1));
  CHECK(world.piece(0, 0).losses == (is_raised ? 1 : 0));
}
