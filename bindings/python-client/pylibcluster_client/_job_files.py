"""The base class of `JobSpec`, without the methods that need the C++ library."""


class JobFile:
    """`HttpClient.parse_job` makes a spec from a job file."""

    __slots__ = ()
