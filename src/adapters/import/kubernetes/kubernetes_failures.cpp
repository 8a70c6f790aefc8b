#include "adapters/import/kubernetes/kubernetes_failures.hpp"

#include <algorithm>
#include <bitset>
#include <string>
#include <vector>

#include "base/task/spec_rules.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::uint32_t usual_retries = 6;
constexpr std::uint32_t retries_most = 2'147'483'647;
constexpr std::size_t signal_base = 128;  // 137 is signal 9.
constexpr std::size_t signal_most = 64;

using ExitCodes = std::bitset<256>;

// Appends "exit 1-41" and so on for the codes from `first` to `last` that are in the set. `base` is
// the code that counts as 0.
void add_retry_rules(const ExitCodes& codes, const std::string& kind, std::size_t first,
                     std::size_t last, std::size_t base, std::vector<std::string>& rules) {
  for (std::size_t begin = first; begin <= last; ++begin) {
    if (!codes[begin]) continue;
    std::size_t end = begin;
    while (end < last && codes[end + 1]) ++end;
    std::string rule = kind + " " + std::to_string(begin - base);
    if (end > begin) rule += "-" + std::to_string(end - base);
    rules.push_back(std::move(rule));
    begin = end;
  }
}

class FailurePolicy {
 public:
  explicit FailurePolicy(StageSpec& stage) : stage_(stage) {}

  // The first rule for an exit code applies.
  void read_rule(FieldReader<failure_rule_fields>& in) {
    const std::string action = in.text("action");
    const bool is_final = action == "FailJob" || action == "FailIndex";
    const bool has_conditions = in.take("onPodConditions") != nullptr;
    FieldReader<exit_code_fields> codes(in, "onExitCodes");
    if (has_conditions && is_final) {
      in.refuse("onPodConditions",
                "would end the job; here a task that was evicted or lost runs again");
    }
    if (codes.is_missing()) return;
    if (action == "Ignore") {
      in.refuse("action", "is Ignore; here each failure of the program counts as an attempt");
    }
    if (action == "FailJob" && stage_.settings.keep_going) {
      in.refuse("action", "is FailJob; here the other tasks go on, because of `keep_going`");
    }
    const ExitCodes named = values_of(codes);
    const ExitCodes matching = codes.text("operator", "In") == "NotIn" ? ~named : named;
    if (is_final) final_ |= matching & ~decided_;
    decided_ |= matching;
  }

  void finish() {
    if (final_.none()) return;
    std::vector<std::string>& rules = stage_.settings.retry_on;
    add_retry_rules(~final_, "exit", 1, final_.size() - 1, 0, rules);
    add_retry_rules(~final_, "signal", signal_base + 1, signal_base + signal_most, signal_base,
                    rules);
    if (rules.empty()) stage_.attempts_max = 1;
  }

 private:
  static ExitCodes values_of(FieldReader<exit_code_fields>& in) {
    ExitCodes codes;
    in.each("values", [&](const Json& value, const std::string&) {
      const bool is_code = value.is_number_integer() && value >= 0 && value < codes.size();
      if (is_code) codes.set(value.get<std::size_t>());
      if (!is_code) in.refuse("values", "has " + printed(value) + ", which is no exit code");
    });
    return codes;
  }

  StageSpec& stage_;
  ExitCodes decided_;
  ExitCodes final_;  // The task is not tried again after these.
};

}  // namespace

void read_failures(FieldReader<batch_job_fields>& job, StageSpec& stage) {
  const bool is_for_each = job.has("backoffLimitPerIndex");
  const std::uint32_t in_total = job.whole("backoffLimit", usual_retries, retries_most);
  const std::uint32_t each = job.whole("backoffLimitPerIndex", in_total, retries_most);
  stage.attempts_max = std::min(each, rules::attempts_limit - 1) + 1;
  if (is_for_each) {
    stage.settings.keep_going = job.whole("maxFailedIndexes", 1, retries_most) > 0;
    if (job.has("maxFailedIndexes") && stage.settings.keep_going) {
      job.refuse("maxFailedIndexes", "would end the job earlier; here all tasks run to their end");
    }
    if (job.has("backoffLimit")) {
      job.refuse("backoffLimit", "counts the failures of all tasks; here each has its `attempts`");
    }
  }
  FieldReader<failure_policy_fields> policy(job, "podFailurePolicy");
  FailurePolicy failures(stage);
  policy.each("rules", [&](const Json& item, const std::string& at) {
    FieldReader<failure_rule_fields> rule(item, at, job.findings());
    failures.read_rule(rule);
  });
  failures.finish();
}

}  // namespace cluster::importing::kubernetes
