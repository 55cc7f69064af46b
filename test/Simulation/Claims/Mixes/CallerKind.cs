namespace GrainDb.Simulation.Claims;

/// <summary>A key of a mix. Its value is a number.</summary>
internal readonly record struct MixKey(string Keyspace, string Key);

internal enum CallerWork
{
    /// <summary>A delegate that gets its keys, waits, and puts each of them with one more.</summary>
    Count,

    /// <summary>A serializable delegate that gets its key, waits, and puts a key of its own.</summary>
    Order,

    /// <summary><c>UpdateAsync</c> with one more.</summary>
    Update,

    /// <summary>A plain put. It spoils the count of its key.</summary>
    Put,

    Get,
}

/// <summary>Callers that all do the same, again and again.</summary>
/// <param name="Name">Unique in its mix.</param>
/// <param name="Callers">How many call at the same time.</param>
/// <param name="Work">What a call does.</param>
/// <param name="Keys">The keys that they share with each other.</param>
internal sealed record CallerKind(string Name, int Callers, CallerWork Work, params MixKey[] Keys)
{
    /// <summary>How long its delegate waits between its gets and its puts.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>Between two calls of a caller.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>Each caller also counts in a key of its own in this keyspace; null for none.</summary>
    public string? OwnKeyIn { get; init; }

    public bool NamesKeys { get; init; }

    /// <summary>
    /// After this time a call is cancelled. Its caller is a server that begins the next one after
    /// <see cref="Pause"/>, whether or not this one has ended.
    /// </summary>
    public TimeSpan? Patience { get; init; }

    /// <summary>In which parts of a round it calls.</summary>
    public (double From, double Until) During { get; init; } = (0, 1);

    /// <summary>Whether equal turns with the other kinds would be too little for it.</summary>
    public bool MustKeepRate { get; init; }

    /// <summary>Whether it may never commit among its rivals, with claims as without.</summary>
    public bool MayStarve { get; init; }
}
