// Tests templates: the language, and what the templates of tasks may name.
#include "base/text/text_template.hpp"

#include "base/task/task_template.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using Catch::Contains;

namespace {

constexpr std::size_t enough = 10'000;

const TemplateData some_data{
    .values = {{"env.HOME", "/root"}, {"env.EMPTY", ""}},
    .lists = {{"services.db", {{{"address", "10.0.0.1"}}, {{"address", "10.0.0.2"}}}},
              {"services.none", {}}}};

std::string filled(std::string_view text) {
  auto parsed = TextTemplate::parse(text);
  if (!parsed) return parsed.error().context;
  auto made = parsed->render(some_data, enough);
  return made ? *made : made.error().context;
}

std::string refusal_of_template(std::string_view text) {
  auto parsed = parse_task_template(text);
  return parsed ? "" : parsed.error().context;
}

}  // namespace

TEST_CASE("a template has values, lists and conditions", "[template]") {
  CHECK(filled("") == "");
  CHECK(filled("home={{env.HOME}}, {{ env.HOME }} {{{env.HOME}}} {{&env.HOME}}") ==
        "home=/root, /root /root /root");
  CHECK(filled("{{#services.db}}[{{address}} {{env.HOME}}]{{/services.db}}") ==
        "[10.0.0.1 /root][10.0.0.2 /root]");
  CHECK(filled("{{^services.none}}nobody{{/services.none}}{{^services.db}}x{{/services.db}}") ==
        "nobody");
  CHECK(filled("{{#env.HOME}}a{{/env.HOME}}{{#env.EMPTY}}b{{/env.EMPTY}}{{^env.NO}}c{{/env.NO}}") ==
        "ac");
  CHECK(filled("{{=<% %>=}}<%env.HOME%> {{stays}}") == "/root {{stays}}");
}

TEST_CASE("a tag without output takes its line with it", "[template]") {
  CHECK(filled("a\n  {{#services.db}}  \nserver {{address}}\n{{/services.db}}\nb\n") ==
        "a\nserver 10.0.0.1\nserver 10.0.0.2\nb\n");
  CHECK(filled("a\r\n{{! of two\nlines }}\r\nb") == "a\r\nb");
  CHECK(filled("a {{! not alone }}\nb") == "a \nb");
}

TEST_CASE("a wrong template is refused with its line", "[template]") {
  CHECK(filled("a\n{{env.HOME") == "line 2: {{ has no }}");
  CHECK(filled("{{#services.db}}\n") == "line 1: {{#services.db}} has no {{/services.db}}");
  CHECK_THAT(filled("\n\n{{/services.db}}"),
             Contains("line 3: {{/services.db}} ends what has not"));
  CHECK_THAT(filled("{{#a}}{{#b}}{{/a}}"), Contains("{{/b}} must come first"));
  CHECK_THAT(filled("{{two words}}"), Contains("line 1: write a name such as env.HOME"));
  CHECK_THAT(filled("{{> other}}"), Contains("cannot include another one"));
  CHECK_THAT(filled("{{= =}}"), Contains("{{=<% %>=}}"));
  CHECK(filled("x\n{{env.NO}}") == "line 2: env.NO is not set");
}

TEST_CASE("a template cannot take all memory or time", "[template]") {
  std::string deep;
  for (int i = 0; i < 11; ++i) deep += "{{#services.db}}";
  CHECK_THAT(filled(deep), Contains("more than 10 sections"));
  CHECK_THAT(filled("{{#services.db}}" + std::string(enough, 'x') + "{{/services.db}}"),
             Contains("more than"));
  TemplateData many = some_data;
  many.lists["services.db"].resize(1000);
  std::string nested = "{{#services.db}}{{#services.db}}{{#services.db}}";
  nested += "{{/services.db}}{{/services.db}}{{/services.db}}";
  CHECK_FALSE(TextTemplate::parse(nested)->render(many, enough));
}

TEST_CASE("a task's template names only what tasks have", "[template]") {
  CHECK(refusal_of_template("{{#instances.db}}{{ports.sql}}{{#ready}}!{{/ready}}{{/instances.db}}"
                            "{{#members}}{{index}}{{^last}},{{/last}}{{/members}}{{env.A}}") == "");
  CHECK(refusal_of_template("{{env.A}}\n{{sevices.db}}") ==
        "line 2: there is no sevices.db; a template has env.VARIABLE, services.NAME, "
        "instances.NAME and members");
  CHECK_THAT(refusal_of_template("{{address}}"), Contains("belongs to an instance"));
  CHECK_THAT(refusal_of_template("{{#members}}{{address}}{{/members}}"), Contains("address"));
  CHECK_THAT(refusal_of_template("{{services.db}}"), Contains("is a list; write {{#services.db}}"));
  CHECK(signal_of_change("signal HUP") == 1);
  CHECK_FALSE(signal_of_change("HUP"));
  CHECK_FALSE(signal_of_change("signal KILL"));
}

TEST_CASE("a dot is the value of the section around it", "[base][templates]") {
  CHECK(filled("{{#env.HOME}}{{.}}{{^env.EMPTY}}:{{.}}{{/env.EMPTY}}{{/env.HOME}}") ==
        "/root:/root");
  CHECK(refusal_of_template("{{#env.A}}{{.}}{{/env.A}}").empty());
  CHECK_THAT(refusal_of_template("{{.}}"), Contains("needs a section"));
  CHECK_THAT(refusal_of_template("{{#members}}{{.}}{{/members}}"), Contains("is a list"));
}
