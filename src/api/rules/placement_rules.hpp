// Decides by the placement rules of a stage (cluster/task_settings.hpp) on which agents its tasks
// may run, and which agents are better. Pure.
//
// Each rule compares agents by one attribute. Agents with the same values for all rules form a
// class. There are few classes, so a task is placed quickly among many agents.
//
// While a service is deployed, tasks of its other versions still run. They forbid nothing, because
// they may end only after the new ones are ready: where a rule would not hold if they counted, a
// place is merely worse than others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/records.hpp"
#include "base/text/text_pattern.hpp"

namespace cluster::jobs {

// Returns the value of "hostname", of "agent", or of one of the agent's labels or attributes; null
// if it has none with this name.
const std::string* attribute_of(const AgentRecord&, const std::string& name);

class PlacementRules {
 public:
  using Class = std::uint32_t;

  // The rules' answer about a further task on an agent.
  struct Verdict {
    std::optional<std::size_t> broken;  // The first rule that forbids it.
    // The number of rules that hold only because other versions of the service do not count, or
    // that will not let all tasks run.
    std::uint32_t crowded = 0;
    std::uint64_t missing = 0;  // The weights of the preferences that it does not fulfil, together.
  };

  // Returns why the stage's own rules forbid this agent whatever runs there and elsewhere; empty if
  // they do not.
  static std::string why_never(const JobSpec&, std::size_t stage, const AgentRecord&);

  // `job` must outlive this object.
  PlacementRules(const JobSpec& job, std::size_t stage);
  // Adds the rules by which tasks of another job must run apart from those of this stage. Call it
  // before any other function.
  void add_from(const JobSpec& other);

  bool empty() const { return rules_.empty(); }
  bool has_spread() const { return has_spread_; }
  // The names of services and jobs whose tasks the rules count.
  std::vector<std::string> names() const;
  // True if tasks of this job matter: of the same one, another version of it, or one that is named.
  bool counts(const JobSpec&) const;

  Class class_of(const AgentRecord&);
  std::size_t classes() const { return classes_.size(); }

  // Counts tasks on agents of a class: those of a stage of this job, of another version of its
  // service, or of a job that a rule names. Others are ignored.
  void add_tasks(Class, const JobSpec& of, std::size_t stage, std::int32_t count);

  // Says for how many tasks agents of a class have room at present.
  void add_room(Class, std::uint32_t tasks);
  // Says which classes have an agent with room for a further task when only tasks of this stage run
  // there. The rule `spread` compares only the values of these. Returns true if this changes it.
  bool set_open(const std::vector<bool>& is_open);

  Verdict judge(Class) const;
  // Like `why_never`, without the rule about spot machines.
  std::string why_always_broken(const AgentRecord&);
  // Changes when the verdict on some class may have become better.
  std::uint64_t improvements() const { return improvements_; }

  // Says why the rule forbids a task on agents of this class: "its rack has a task already". Equal
  // reasons have equal texts, whatever the agents' values are. Another service that the rule keeps
  // away is named only if `may_name` allows it, because not everybody may know that it exists.
  using MayName = std::function<bool(const std::string& service)>;
  std::string why(Class, std::size_t rule, const MayName& may_name = {}) const;
  // Describes one of the stage's own rules as users write it: "unique hostname".
  std::string text_of(std::size_t rule) const;
  // Returns the index of the rule in the stage's settings. None: it is a rule of another job.
  std::optional<std::size_t> own_index(std::size_t rule) const;

 private:
  // Finds the fewest tasks of any group.
  class Levels {
   public:
    void clear() { groups_.clear(); }
    void add(std::uint32_t tasks) { ++groups_[tasks]; }
    void move(std::uint32_t from, std::uint32_t to) {
      if (--groups_[from] == 0) groups_.erase(from);
      add(to);
    }
    std::uint32_t least() const { return groups_.empty() ? UINT32_MAX : groups_.begin()->first; }

   private:
    std::map<std::uint32_t, std::uint32_t> groups_;  // Their number, by their tasks.
  };
  // The agents with one value of an attribute, or, where only that matters, those that match.
  struct Group {
    bool has_value = false;
    bool matches = false;
    bool is_open = false;      // It counts for `spread`.
    std::uint32_t own = 0;     // Tasks of the stage.
    std::uint32_t others = 0;  // Tasks of other versions.
    std::uint32_t named = 0;   // Tasks of the service or job that the rule names.
    std::uint64_t room = 0;    // For so many tasks.
  };
  struct Rule {
    PlacementRule spec{};
    std::string owner{};  // The job that has this rule; empty: the stage itself.
    std::optional<TextPattern> pattern{};
    std::uint32_t limit = 0;  // Only `at_most` uses it.
    std::vector<Group> groups{};
    std::map<std::string, std::uint32_t, std::less<>> values{};
    // The sums over all groups.
    std::uint32_t own = 0;
    std::uint32_t others = 0;
    std::uint32_t named = 0;
    // For `spread`: the open groups' tasks of the stage, and those of all versions.
    Levels own_levels{};
    Levels all_levels{};
    std::uint32_t own_min = UINT32_MAX;
    std::uint32_t all_min = UINT32_MAX;
  };

  void add(PlacementRule, std::string owner);
  static std::uint32_t group_of(Rule&, const AgentRecord&);
  static void count(Rule&, Group&, std::int32_t own, std::int32_t others);
  bool update_least(Rule&);
  bool holds(const Rule&, const Group&, bool with_others) const;

  const JobSpec& job_;
  const std::size_t stage_;
  bool has_spread_ = false;
  std::uint64_t improvements_ = 0;
  std::vector<Rule> rules_;
  std::vector<std::vector<std::uint32_t>> classes_;  // The group for each rule.
  std::map<std::vector<std::uint32_t>, Class> class_by_groups_;
};

}  // namespace cluster::jobs
