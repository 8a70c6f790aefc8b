// `JobApi::why`: says why something does not run.
#include <string>
#include <utility>
#include "api/wire/service_messages.hpp"
#include "client/lookups/service_reach.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

Op<Explanation> explain_state(Call call, std::string name, WhyOptions options) {
  if (!options.from.empty()) co_return co_await explain_reach(call, options.from, name);
  const wire::GetExplanation get{.name = name};
  auto answer = co_await call.ask<Explanation>(get);
  if (!answer) co_return answer;
  auto ways = co_await explain_reach(call, std::string(), name);
  if (auto ended = call.ended()) co_return *ended;
  if (ways) answer->reach = std::move(ways->reasons);  // Only services have clients.
  co_return answer;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<Explanation> Client::JobApi::why(std::string name, WhyOptions options) const {
  name = qualified_name(client_.project_, name);
  options.from = qualified_name(client_.project_, options.from);
  return calls::start(client_, calls::explain_state, std::move(name), std::move(options));
}

}  // namespace cluster
