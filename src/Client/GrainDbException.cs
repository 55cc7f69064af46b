using GrainDb.Client.Http;

namespace GrainDb.Client;

/// <summary>
/// A request failed for good: the database refused it, or the client repeated it in vain until its time limit.
/// <see cref="Outcome"/> says whether it took effect.
/// </summary>
public sealed class GrainDbException : Exception
{
    internal GrainDbException(Failure failure, Exception? inner = null)
        : base($"{failure.Detail} ({failure.Code}, {failure.Outcome})", inner) => Failure = failure;

    /// <summary>
    /// The error code, such as <c>keyspace_not_found</c>. <c>/problems/{code}</c> on a server explains it. The code is
    /// <c>no_answer</c> if no endpoint answered, and <c>untrusted_certificate</c> if the client refused a server's
    /// certificate.
    /// </summary>
    public string Code => Failure.Code;

    /// <summary>Whether the request took effect.</summary>
    public Outcome Outcome => Failure.Outcome;

    /// <summary>What was wrong, for a person.</summary>
    public string Detail => Failure.Detail;

    /// <summary>
    /// After <c>PutManyAsync</c>: how many rows from the first are certainly stored. <see cref="Outcome"/> is about the
    /// batch after them. Zero after other methods.
    /// </summary>
    public long Stored { get; internal set; }

    internal Failure Failure { get; }
}
