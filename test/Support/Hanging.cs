namespace GrainDb.Support;

/// <summary>
/// How long any test waits for anything before it says that it hangs. A test waits for the event that it is about; this
/// is far beyond what a busy machine makes of it, and no test asserts that something was quicker. How quick things are,
/// benchmarks and the load tool measure.
/// </summary>
public static class Hanging
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
}
