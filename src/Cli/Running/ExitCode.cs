namespace GrainDb.Cli.Running;

/// <summary>Exit codes of all verbs. Scripts depend on them; docs/command-line.md lists them.</summary>
internal static class ExitCode
{
    public const int Success = 0;

    /// <summary>
    /// The database answered, and the answer is no: a key is missing, a condition does not hold, the cluster is not
    /// healthy.
    /// </summary>
    public const int No = 1;

    /// <summary>The command line is wrong, or a file is wrong or cannot be read or written.</summary>
    public const int WrongInput = 2;

    /// <summary>The database refused the request or could not be reached. The request had no effect.</summary>
    public const int Failed = 3;

    /// <summary>A write failed and may have taken effect.</summary>
    public const int OutcomeUnknown = 4;

    /// <summary>What shells report for SIGINT.</summary>
    public const int Interrupted = 130;

    /// <summary>What shells report for SIGPIPE: the reader of the output, such as <c>head</c>, has ended.</summary>
    public const int OutputClosed = 141;
}
