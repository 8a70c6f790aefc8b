// Copies all settings but `inputs`, which may have megabytes. It follows the list of fields, so
// that it cannot miss a new setting.
#pragma once

#include "base/task/task_settings_fields.hpp"

namespace cluster {

class SettingsWithoutInputs : public Fields<TaskSettings> {
 public:
  explicit SettingsWithoutInputs(const TaskSettings& from) {
    auto copy_all = [&](const char*, const auto&... members) { (copy(members, from), ...); };
    list_fields(copy_all);
    newer = from.newer;
  }

 private:
  template <class T>
  void copy(const NotedMember<T>& noted, const TaskSettings& from) {
    copy(noted.member, from);
  }
  template <class T>
  void copy(const T& member, const TaskSettings& from) {
    if (static_cast<const void*>(&member) == &inputs) return;
    const TaskSettings* own = this;
    const auto offset = reinterpret_cast<const char*>(&member) - reinterpret_cast<const char*>(own);
    const_cast<T&>(member) =
        *reinterpret_cast<const T*>(reinterpret_cast<const char*>(&from) + offset);
  }
};

}  // namespace cluster
