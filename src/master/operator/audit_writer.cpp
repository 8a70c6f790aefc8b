#include "master/operator/audit_writer.hpp"

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "base/reasons/sentences.hpp"
#include "master/operator/access.hpp"
#include "master/state/command_codec.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint32_t refusals_at_once = 20;
constexpr Duration time_of_refusal = std::chrono::seconds(10);

}  // namespace

void AuditWriter::refused(const Request& request, const std::string& why, const std::string& what) {
  const Time now = host_.now();
  if (filled_at_ == Time::min()) {
    filled_at_ = now;
    left_ = refusals_at_once;
  }
  const auto more = (now - filled_at_) / time_of_refusal;
  filled_at_ += more * time_of_refusal;
  left_ = static_cast<std::uint32_t>(std::min<std::int64_t>(refusals_at_once, left_ + more));
  if (left_ == 0) return;
  --left_;
  write(request, reasons::without_advice(why), what);
}

void AuditWriter::done(const Request& request, const std::string& failure) {
  write(request, failure);
}

// If the entry is lost, the row is missing; nobody waits for it.
void AuditWriter::write(const Request& request, std::string refused, const std::string& what) {
  // Masters of earlier versions do not know the command.
  if (state_.format() < registry::format_of_refusals) return;
  const RecordRefusal command{.row = {.at = host_.wall_now(),
                                      .who = request.who,
                                      .what = what.empty() ? needs_of(request, state_).what : what,
                                      .from = request.caller.from,
                                      .refused = std::move(refused)}};
  log_.append(encode(ClusterCommand(command))).then([](const Result<Position>&) {});
}

}  // namespace cluster::operators
