// Go templates of Nomad that find services.
#include "base/task/task_template.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

// The job "client" has the template, and comes before the jobs that register "db" and "raw".
Converted with_go_template(const std::string& text, const char* is_environment) {
  const std::string client = R"(job "client" { group "g" { task "t" {
  driver = "docker"
  config { image = "a", args = ["${HOST}"] }
  template {
    destination = "local/a"
    env = )" + std::string(is_environment) +
                             "\n    data = <<EOF\n" + text + "\nEOF\n} } } }";
  const char* servers = R"(job "store" { group "g" {
  network { port "sql" { to = 5432 } }
  service { name = "db", port = "sql" }
  task "t" {
    driver = "docker"
    config { image = "a" }
} } }
job "plain" { group "g" {
  network { port "http" {} }
  service { name = "raw", port = "http" }
  task "t" { config { command = "/a" } }
} })";
  return convert(
      ImportRequest{.files = {{.name = "a", .bytes = client}, {.name = "b", .bytes = servers}}});
}

std::string rendered_for_two_instances(const std::string& text) {
  const Converted all = with_go_template(text, "false");
  REQUIRE(all.stage("client").settings.templates.size() == 1);
  TemplateData data;
  data.lists["services.store"] = {
      {{"address", "a"}, {"ports.sql", "1"}, {"position", "0"}, {"first", "true"}},
      {{"address", "b"}, {"ports.sql", "2"}, {"position", "1"}, {"first", ""}}};
  return parse_task_template(all.stage("client").settings.templates[0].text)
      .value()
      .render(data, 1000)
      .value();
}

}  // namespace

TEST_CASE("a translated template of Nomad gives the text that Go gives", "[import][nomad]") {
  const std::pair<std::string, std::string> cases[] = {
      {R"({{range $i, $s := service "db"}}{{if $i}},{{end}}n{{$i}}={{$s.Address}}{{end}})",
       "n0=a,n1=b"},
      {R"({{range $i,$s:=service "db"}}{{if eq $i 0}}{{.Port}}{{else}}-{{end}}{{end}})", "1-"},
      {R"({{with service "db"}}{{with index . 0}}{{.Address}}:{{.Port}}{{end}}{{end}})", "a:1"},
      {R"({{with service "db"}}[{{range .}}{{.Port}}{{end}}]{{(index . 0).Port}}{{end}})", "[12]1"},
      {R"({{with service "raw"}}some{{else}}none{{end}})", "none"},
      {R"({{$all := service "db"}}{{if gt (len $all) 0}}{{(index $all 0).Port}}{{end}})", "1"},
      {R"({{range nomadService 1 (env "NOMAD_ALLOC_ID") "db"}}{{.Address}}{{end}})", "a"},
      {"{{range service `db`}}\n{{.Address}}\n{{- end}}", "\na\nb"}};
  for (const auto& [text, expected] : cases) {
    INFO(text);
    CHECK(rendered_for_two_instances(text) == expected + "\n");
  }
}

TEST_CASE("variables from a template of Nomad have a service's name and port", "[import][nomad]") {
  const Converted all = with_go_template(R"({{ range nomadService "db" }}
HOST = {{ .Address }}
PORT={{ .Port }}
{{ end }}
RAW="{{ with index (service "raw") 0 }}{{ .Address }}:{{ .Port }}{{ end }}"
ID={{ env "NOMAD_ALLOC_ID" }})",
                                         "true");

  const Command& command = all.stage("client").command;
  CHECK(command.argv == Lines{"store"});
  CHECK(command.environment.at("PORT") == "5432");
  CHECK(command.environment.at("ID") == "$(NOMAD_ALLOC_ID)");
  CHECK(command.environment.at("RAW") == "plain:20000");
  CHECK(all.stage("plain").settings.network.ports.at(0).service_port == 20000);
  CHECK(std::ranges::none_of(all.imported.remarks, &Remark::is_fatal));
}

TEST_CASE("a template of Nomad is refused if its result would differ", "[import][nomad]") {
  for (const char* text :
       {R"(A={{range service "other"}}{{.Port}}{{end}})",
        R"(A={{range service "db"}}{{.Tags}}{{end}})", R"(A={{(index (service "db") 1).Port}})",
        R"(A={{range service "db"}}{{.Address | toUpper}}{{end}})",
        R"(A={{range $a := service "db"}}{{range service "raw"}}{{$a.Port}}{{end}}{{end}})",
        R"(A={{range service "db"}})"}) {
    INFO(text);
    CHECK(std::ranges::any_of(with_go_template(text, "true").imported.remarks, &Remark::is_fatal));
  }
}

}  // namespace cluster::importing
