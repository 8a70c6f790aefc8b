#include "node/gateway/web/lists/selection.hpp"

#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

struct Row {
  std::string name;
  std::optional<double> cpus;
};

const std::vector<std::string_view> columns = {"name", "cpus"};
const std::vector<Row> rows = {{"web-1", 2}, {"Web-2", std::nullopt}, {"db", 4}, {"", 1}};

// Returns the names of the rows on the page, and the number of all that match.
std::pair<std::vector<std::string>, std::size_t> choose(
    const std::map<std::string, std::string>& parameters) {
  const auto wanted = read_selection(parameters, columns);
  REQUIRE(wanted);
  const ChosenRows chosen =
      choose_rows(*wanted, rows.size(), columns.size(), [](std::size_t row, std::size_t column) {
        if (column == 0) return FieldValue(std::string_view(rows[row].name));
        return rows[row].cpus ? FieldValue(*rows[row].cpus) : FieldValue();
      });
  std::vector<std::string> names;
  for (std::uint32_t row : chosen.page) names.push_back(rows[row].name);
  return {names, chosen.matched};
}

using Names = std::vector<std::string>;

}  // namespace

TEST_CASE("a selection searches, filters, sorts and cuts a list", "[gateway][web]") {
  CHECK(choose({}) == std::pair(Names{"web-1", "Web-2", "db", ""}, std::size_t{4}));
  CHECK(choose({{"search", "wEb"}}) == std::pair(Names{"web-1", "Web-2"}, std::size_t{2}));
  CHECK(choose({{"name", "db,web-1"}}) == std::pair(Names{"web-1", "db"}, std::size_t{2}));
  CHECK(choose({{"cpus", "4.0"}}) == std::pair(Names{"db"}, std::size_t{1}));
  CHECK(choose({{"order", "desc"}, {"limit", "1"}}) == std::pair(Names{""}, std::size_t{4}));
  CHECK(choose({{"offset", "3"}}) == std::pair(Names{""}, std::size_t{4}));
  CHECK(choose({{"offset", "9"}}) == std::pair(Names{}, std::size_t{4}));
}

TEST_CASE("rows without a value come last in both orders", "[gateway][web]") {
  CHECK(choose({{"sort", "cpus"}}).first == Names{"", "web-1", "db", "Web-2"});
  CHECK(choose({{"sort", "cpus"}, {"order", "desc"}}).first == Names{"db", "web-1", "", "Web-2"});
}

TEST_CASE("a wrong selection says what is right", "[gateway][web]") {
  const auto problem = [](const char* name, const char* value) {
    const auto wanted = read_selection({{name, value}}, columns);
    return wanted ? std::string() : wanted.error().context;
  };
  CHECK(problem("cpu", "1") == "this list has no field 'cpu'; it has name, cpus");
  CHECK(problem("sort", "size") == "this list has no field 'size'; it has name, cpus");
  CHECK(problem("limit", "-1") == "limit is a number from 0 to 20000, not '-1'");
  CHECK(problem("order", "up") == "order is asc or desc");
}

}  // namespace cluster::gateway
