using System.Reflection;

namespace GrainDb.Cluster.Tests.Hosting;

internal static class CallFailures
{
    /// <summary>
    /// What Orleans gives the caller of a grain whose node is stopping. Only Orleans can construct it.
    /// </summary>
    public static Exception Rejected() =>
        (Exception)
            Activator.CreateInstance(
                typeof(OrleansMessageRejectionException),
                BindingFlags.Instance | BindingFlags.NonPublic,
                binder: null,
                ["Silo stopping"],
                culture: null
            )!;
}
