using System.Runtime.CompilerServices;
using GrainDb.Grains.Hosting;

[assembly: TypeForwardedTo(typeof(NodeStartException))]
