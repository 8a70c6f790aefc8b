#include "master/operator/audit_writer.hpp"

#include <utility>

#include "base/reasons/sentences.hpp"
#include "master/operator/access.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/shared_limits.hpp"

namespace cluster::operators {
namespace {

constexpr int refusals_at_once = 20;
constexpr Duration time_of_refusal = std::chrono::seconds(10);

}  // namespace

void AuditWriter::refused(const Request& request, const std::string& why, const std::string& what) {
  const Time now = host_.now();
  std::erase_if(busy_until_, [now](const auto& user) { return user.second <= now; });
  const std::string user = registry::allowance_key(state_, request.caller);
  Time& until = busy_until_.try_emplace(user, now).first->second;
  if (until - now > (refusals_at_once - 1) * time_of_refusal) return;
  until += time_of_refusal;
  write(request, reasons::without_advice(why), what);
}

void AuditWriter::done(const Request& request, const std::string& failure,
                       const std::string& what) {
  write(request, failure, what);
}

// If the entry is lost, the row is missing; nobody waits for it.
void AuditWriter::write(const Request& request, std::string refused, const std::string& what) {
  const RecordRefusal command{
      .row = {.at = host_.wall_now(),
              .who = request.who,
              .what = what.empty() ? needs_of(request, state_, table_).what : what,
              .from = request.caller.from,
              .refused = std::move(refused)}};
  log_.append(encode(ClusterCommand(command))).then([](const Result<Position>&) {});
}

}  // namespace cluster::operators
