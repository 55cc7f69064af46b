namespace GrainDb.Engine.Runs;

/// <summary>What a flush or a merge does with a version.</summary>
internal enum VersionFate
{
    Stays,

    /// <summary>It has expired, but may hide an older version in another layer.</summary>
    BecomesTombstone,

    Goes,
}
