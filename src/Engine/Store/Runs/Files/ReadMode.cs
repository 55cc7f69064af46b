namespace GrainDb.Engine.Runs;

/// <summary>Where a reader gets its blocks.</summary>
internal enum ReadMode
{
    /// <summary>It must not wait.</summary>
    CacheOnly,

    /// <summary>It serves a request.</summary>
    ThroughCache,

    /// <summary>It reads everything once, as a merge or a backup does.</summary>
    PastCache,

    /// <summary>For a long scan: as <see cref="ThroughCache"/>, but versions enter only at their second read.</summary>
    CacheIfRepeated,
}
