using System.Net;

namespace GrainDb.Backups;

/// <summary>An error that a store has answered.</summary>
/// <param name="Status">The status of the answer.</param>
/// <param name="Code">The store's name for the error.</param>
/// <param name="Meaning">What the code tells an operator; null if it is none of the usual mistakes.</param>
internal sealed record StoreRefusal(HttpStatusCode Status, string? Code, string? Meaning)
{
    public const string NameTaken = "another backup has taken the name";

    /// <summary>The object or the upload does not exist, though the bucket does.</summary>
    public bool IsMissingObject { get; init; }

    /// <summary>
    /// The object lies in an archive tier. Only a read tells that: S3 lists a restored object with its old class, and
    /// lists the archive tiers of Intelligent-Tiering like its others.
    /// </summary>
    public bool IsArchived { get; init; }

    /// <summary>The store is sound, and asks for fewer requests.</summary>
    public bool IsThrottling
    {
        get => field || Status == HttpStatusCode.TooManyRequests;
        init;
    }

    /// <summary>Whether the same request may succeed later. The status decides, unless the code tells more.</summary>
    public bool MayPass { get; init; } =
        Status
        is (>= HttpStatusCode.InternalServerError and not HttpStatusCode.NotImplemented)
            or HttpStatusCode.TooManyRequests
            or HttpStatusCode.RequestTimeout;

    /// <summary>It shows a code only if that is one word, because any other text of the store may have a key.</summary>
    public string Explanation =>
        Meaning
        ?? (
            Code is { Length: > 0 and <= 64 } && Code.All(char.IsAsciiLetter)
                ? $"the store returns {(int)Status} {Code}"
                : $"the store returns {(int)Status}"
        );
}
