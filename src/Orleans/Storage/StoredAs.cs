namespace GrainDb.Providers.Storage;

/// <summary>Why a value is read back. That decides what counts as a loss.</summary>
internal enum StoredAs
{
    /// <summary>Every field counts but a <c>[NonSerialized]</c> one: a doubtful snapshot costs only time.</summary>
    Snapshot,

    /// <summary>Private caches do not count, nor do members that are marked as not stored and have no id.</summary>
    Copy,

    /// <summary>
    /// No member counts that is marked as not stored. Nobody changes an event, so one object may come back as two.
    /// </summary>
    Event,
}
