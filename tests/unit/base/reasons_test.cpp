#include "base/reasons/sentences.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/client/service_history.hpp"
#include "cluster/task.hpp"
#include "tests/catch.hpp"

namespace cluster::reasons {

TEST_CASE("one row makes a sentence and its reason, whatever the values contain",
          "[base][reasons]") {
  const Error error =
      ("first: " + no_such_object("job", "{name}").with("more", "1") + "!").as(Errc::not_found);

  CHECK(error.reason ==
        TypedReason{"no_such_object", {{"kind", "job"}, {"name", "{name}"}, {"more", "1"}}});
  CHECK(error == Error{Errc::not_found, "first: no job {name}!"});
  CHECK(reworded(error, "other words").reason == error.reason);
}

TEST_CASE("errors that arrive as sentences get reasons", "[base][reasons]") {
  CHECK(of_error({Errc::permission, "bob lacks the right \"kill\" for role web"}) ==
        TypedReason{"missing_right", {{"right", "kill"}}});
  CHECK(of_error(
            {Errc::permission, "this agent cannot ask the leading master for your permissions: x"})
            .name == "permission_unknown");
  CHECK(of_error({Errc::permission, "the token 1f has expired"}).name == "invalid_token");
  CHECK(denial_error("bob lacks the right \"run\"").reason.value("right") == "run");
  CHECK(of_error({Errc::unsupported, "the cluster's state can't hold this yet: it can"}).name ==
        "format_too_old");
  CHECK(of_error({Errc::invalid_argument, "the right \"x\" closed the session"}).empty());
  CHECK(complaint_error("cat: the task's files are not kept any more").reason == outputs_removed);
  CHECK(complaint_error("the disk is full").reason.empty());
}

TEST_CASE("a stored status has a reason with values", "[base][reasons]") {
  const auto detail = [](const char* word, const char* message) {
    return TaskStatus{.reason = word, .message = message}.detail();
  };

  CHECK(detail("launch_failed", "could not run 'a': No such file': Permission denied") ==
        TypedReason{"program_not_executable",
                    {{"program", "a': No such file"}, {"error", "Permission denied"}}});
  CHECK(detail("restarting", "died of signal 9; restart 2 of 5 in 1 s") ==
        TypedReason{"restarting", {{"signal", "9"}, {"restarts", "2"}}});
  CHECK(detail("", "restarted, restart 2 of 5") == TypedReason{"restarted", {{"restarts", "2"}}});
  CHECK(
      detail("", "its readiness check failed 3 times, the last time: exit code 7") ==
      TypedReason{"check_failed", {{"check", "readiness"}, {"failures", "3"}, {"exit_code", "7"}}});
  CHECK(detail("container_failed", "the container proxy died of signal 9").value("container") ==
        "proxy");
  CHECK(detail("memory_limit", "it used too much") == TypedReason{"memory_limit"});
  CHECK(detail("", "exited with code 0").empty());
}

TEST_CASE("a stored scaling has its cause in its sentence", "[base][reasons]") {
  using enum ScalingCause;
  CHECK(cause_of_scaling({.why = "version 2 is rolled back"}) == rollback);
  CHECK(cause_of_scaling({.why = "requested by ann until the project starts"}) == project_stop);
  CHECK(cause_of_scaling({.why = "requested by ann"}) == other);
  CHECK(cause_of_scaling({.why = "it is rolled back", .cause = project_stop}) == project_stop);
}

}  // namespace cluster::reasons
