namespace GrainDb.Providers.Cache;

/// <summary>Rows on their way to one subscriber, through all attempts.</summary>
internal sealed class Delivery(IReadOnlyList<CachedRow> rows, Guid subscription, GrainId subscriber, long began)
{
    public IReadOnlyList<CachedRow> Rows => rows;

    public Guid Subscription => subscription;

    public GrainId Subscriber => subscriber;

    /// <summary>The timestamp of the first attempt.</summary>
    public long Began => began;

    /// <summary>Why the last attempt failed.</summary>
    public Exception? Failure { get; set; }

    public string Reason => Failure is null ? "no answer" : $"{Failure.GetType().Name}: {Failure.Message}";

    /// <summary>After Orleans has given up: the write that lists the rows as skipped.</summary>
    public Task? Listing { get; set; }

    public bool IsListed => Listing is { IsCompletedSuccessfully: true };
}
