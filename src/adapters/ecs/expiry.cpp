#include "adapters/ecs/expiry.hpp"

#include <algorithm>
#include <vector>

#include "adapters/ecs/call.hpp"

namespace cluster::ecs {

bool may_exist(const Client& client, const std::string& key) {
  const auto is_known = [](const auto& result) {
    return result || result.error().code != Errc::not_found;
  };
  const std::string id = last_part(key);
  if (key.starts_with("service/")) return is_known(client.service_api().get(id).get());
  if (key.starts_with("container-instance/")) return is_known(client.agent_api().get(id).get());
  if (id.find('.') != id.npos) return is_known(client.task_api().get(id).get());
  return is_known(client.job_api().get(job_of_task(id)).get());
}

void expire_records(hosting::Records& records, WallTime now,
                    const std::function<bool(const std::string&)>& exists) {
  for (const char* prefix : {"run/", "task/", "service/", "container-instance/"}) {
    const auto found = records.list(prefix);
    if (!found) return;
    for (const hosting::Record& record : found->records) {
      const Json value = parse_object(record.value);
      if (field_in(value, "at") > seconds_of(now - std::chrono::hours(24))) continue;
      std::vector<std::string> objects;
      if (!record.key.starts_with("run/")) objects.push_back(record.key);
      for (const auto& task : field_in(value, "tasks").items())
        objects.push_back("task/" + task.key());
      if (std::ranges::none_of(objects, exists) && !records.remove(record.key, record.revision))
        return;
    }
  }
}

}  // namespace cluster::ecs
