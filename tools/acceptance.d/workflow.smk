# The workflow of `tools/acceptance workflows`.
envvars: "WORKFLOW_WORD"
workdir: "results"
SQUARES = expand("squares/{number}", number=range(config["jobs"]))

rule all:
    input: "total", "broken"

# The copy in the sandbox is the batch's output, which only its agent has.
rule square:
    output: "squares/{number}"
    resources: mem_mb=32
    shell: 'echo $(({wildcards.number} ** 2)) | tee {output} > "$CLUSTER_SANDBOX/copy"'

# This rule needs Snakemake in its job.
rule total:
    input: SQUARES
    output: "total"
    resources: mem_mb=500, runtime=10
    run:
        text = f"{sum(int(Path(file).read_text()) for file in input)} {os.environ['WORKFLOW_WORD']}"
        for path in output[0], os.environ["CLUSTER_SANDBOX"] + "/copy":
            Path(path).write_text(text)

# It fails first, so that all other jobs end after it.
rule broken:
    output: "broken"
    priority: 1
    resources: mem_mb=32
    shell: "touch {output}; echo sample $((6 * 7)) is damaged >&2; false | true"

rule endless:
    output: "endless"
    resources: mem_mb=32
    shell: "sleep 3600"
