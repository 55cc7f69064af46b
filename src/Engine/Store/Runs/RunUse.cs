namespace GrainDb.Engine.Runs;

/// <summary>When a node writes runs. Only tests choose another way than the first.</summary>
internal enum RunUse
{
    /// <summary>When a range is large, or memory is tight.</summary>
    WhenNeeded,

    /// <summary>In every round, and without a cache, so that most reads of any test need the disk.</summary>
    Always,

    /// <summary>Not at all, so that a test can fill the memory.</summary>
    Never,
}
